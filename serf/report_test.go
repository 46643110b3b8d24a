package serf

import (
	"fmt"
	"testing"
	"time"
)

func TestJoinsDoNotHideFailuresInTheLog(t *testing.T) {
	run(t, func(c cluster) {
		n := c.start("a")
		for i := range byte(30) {
			n.below().NotifyJoin(absentNode(fmt.Sprint("m", i), 100+i))
		}
		for i := range byte(5) {
			n.below().NotifyLeave(absentNode(fmt.Sprint("m", i), 100+i))
		}
		pass(time.Second)
		c.equal("lines about failures", n.logged("EventMemberFailed"), 5)
	})
}
