package core

import (
	"maps"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

// crashes holds the names that have failed lately. Each member keeps them, because each may become the coordinator.
type crashes map[string]crash

type crash struct {
	until time.Duration // when the entry ends
	loops bool          // the name has failed twice within crashLoopTime
}

// recordFailures takes the members that a view has expelled.
func (n *node) recordFailures(names []string) {
	maps.DeleteFunc(n.crashes, func(_ string, c crash) bool { return c.until <= n.now })
	for _, name := range names {
		if _, again := n.crashes[name]; again || len(n.crashes) < state.MaxMembers {
			n.crashes[name] = crash{n.now + crashLoopTime(n.summary.Lease), again}
		}
	}
}

// recordRestart begins the probation of a name anew, if it has one.
func (n *node) recordRestart(name string) {
	if n.onProbation(name, false) {
		n.recordFailures([]string{name})
	}
}

// onProbation reports whether a name must wait for its place. failsNow says that the next view expels it.
func (n *node) onProbation(name string, failsNow bool) bool {
	c := n.crashes[name]
	return c.until > n.now && (c.loops || failsNow)
}

// isSteadier reports whether this process has just started, and the other one has run for a lease longer. The clock of
// each process begins at origin.
func (c *coordinator) isSteadier(p *process) bool {
	return c.now-origin < crashLoopTime(c.lease()) && p.sent > c.now+c.lease()
}
