//go:build !race

package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// crashLoop kills a node every three seconds. Each time the node is back after one second.
func (c *Cluster) crashLoop(n *Node, times int) {
	for range times {
		c.kill(n)
		c.Run(time.Second)
		c.restart(n, false)
		c.Run(2 * time.Second)
	}
}

func TestCrashLoopCountsAsOneMember(t *testing.T) {
	c := warmCluster(5, 0, LocalLink, nil)
	c.OnTrace = func(n *Node, e swim.TraceEvent) {
		if e.Kind == swim.TraceManyCrashes {
			t.Errorf("%s says that %d members have crashed together", n, e.N)
		}
	}
	c.crashLoop(c.Nodes[1], 3)
	if took := c.untilAllKnow(t, (*Cluster).kill, c.Nodes[2:3]); took > 200*time.Millisecond {
		t.Errorf("the crash of another member is known after %v", took)
	}
}

// Each new process refutes the suspect message. The witnesses must not become doubtful, because the
// old process did crash.
func TestCrashLoopMakesNobodyDoubtful(t *testing.T) {
	c := warmCluster(5, 0, LocalLink, func(p *swim.Params) { p.RestartTolerance = 3 * time.Second })
	c.OnTrace = func(n *Node, e swim.TraceEvent) {
		if e.Kind == swim.TraceDoubtful {
			t.Errorf("%s is doubtful", n)
		}
	}
	c.crashLoop(c.Nodes[1], 20)
}

// The packets of a probe find no process, and its stream finds the new one.
func TestRestartIsNoLossOfPackets(t *testing.T) {
	for after := time.Duration(0); after < 200*time.Millisecond; after += 5 * time.Millisecond {
		c := warmCluster(2, uint64(after), LocalLink, nil)
		c.OnTrace = func(n *Node, e swim.TraceEvent) {
			if e.Kind == swim.TraceStreamSaved {
				t.Errorf("back after %v: %s says that only streams work", after, n)
			}
		}
		c.kill(c.Nodes[1])
		c.Run(after)
		c.restart(c.Nodes[1], false)
		c.Run(3 * time.Second)
	}
}

func TestRepairedMemberIsShownAfterFlapHold(t *testing.T) {
	c := warmCluster(5, 0, LocalLink, nil)
	c.crashLoop(c.Nodes[1], 100)
	n := c.Nodes[0]
	if n.Core.Member("n1").Shown {
		t.Error("the member is not held")
	}
	c.Run(n.Params.FlapHold)
	if !n.Core.Member("n1").Shown {
		t.Error("the member is still held")
	}
}

// Two neighbours are frozen while a member is killed and replaced. They wake up during a pause of
// the new process, and read its refutation before they see that their idle connections have ended.
func TestOldIdleConnsCauseNoDeathOfASuccessor(t *testing.T) {
	for seed := range uint64(20) {
		c := warmCluster(5, seed, LocalLink, nil)
		c.failOnLeave(t)
		member, frozen := c.Nodes[1], c.Nodes[3:]
		old := slices.Clone(member.idleConns)
		member.idleConns = slices.DeleteFunc(member.idleConns, func(w *idleConn) bool { return slices.Contains(frozen, w.other.node) })
		for _, n := range frozen {
			c.Net.Pause(n.i, true)
		}
		c.kill(member)
		c.Run(20 * time.Millisecond)
		c.restart(member, false)
		c.Run(300 * time.Millisecond)
		for _, w := range old {
			c.notifyEnd(w.other, swim.ConnClosed)
		}
		c.Net.Pause(member.i, true)
		for _, n := range frozen {
			c.Net.Resume(n.i)
		}
		c.Run(3 * time.Second)
	}
}
