package serf

import (
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/logs"
)

func TestFaultOfSerfIsAProblemOfItsNode(t *testing.T) {
	run(t, func(c cluster) {
		n := c.start("n")
		n.Serf.log.Write(logs.SerfSnapshotFailed, "snapshot", "disk full")
		c.equal("listed", strings.Contains(n.Memberlist().Status().ProblemLines, "disk full"), true)
	})
}
