package clustertest

import (
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

func TestAssignedMetadataThatIsTooLargeIsLogged(t *testing.T) {
	inCluster(t, 2, nil, func(t *testing.T, c *cluster) {
		var lines *nodetest.LogLines
		c.edit = func(conf *memberlist.Config) {
			conf.Logger = nil
			lines = nodetest.RecordLog(conf)
		}
		m := c.create("large", c.network.Transport("large"))
		m.LocalNode().Meta = make([]byte, memberlist.MetaMaxSize+1)
		if _, err := m.Join([]string{c.members[0].LocalNode().Address()}); err != nil {
			t.Fatal("Join:", err)
		}
		c.settle(time.Minute)
		const want = "[WARN] memberlist: Other members do not get the metadata of this node: 513 bytes, at most 512"
		if log := lines.Text(); strings.Count(log, want) != 1 {
			t.Errorf("want one line %q in the log:\n%s", want, log)
		}
	})
}
