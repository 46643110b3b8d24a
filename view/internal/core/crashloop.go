package core

import (
	"maps"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

// crashes holds the names of the members that have failed within crashLoopTime. A name that fails
// twice is put on probation, so that a process in a crash loop does not take keys again and again.
// Every member keeps this map, because any may become the coordinator.
type crashes map[string]crash

type crash struct {
	until time.Duration // when the entry expires
	loops bool          // the name has failed twice within crashLoopTime
}

// recordFailures records the names of the members that a view has expelled.
func (n *node) recordFailures(names []string) {
	maps.DeleteFunc(n.crashes, func(_ string, c crash) bool { return c.until <= n.now })
	for _, name := range names {
		if _, again := n.crashes[name]; again || len(n.crashes) < state.MaxMembers {
			n.crashes[name] = crash{n.now + crashLoopTime(n.summary.Lease), again}
		}
	}
}

// recordRestart handles a new process with this name. If the name is barred for repeated crashes,
// its wait starts again.
func (n *node) recordRestart(name string) {
	if n.onProbation(name, false) {
		n.recordFailures([]string{name})
	}
}

// onProbation reports whether a process must wait before it joins, because its name has crashed
// repeatedly. failsNow counts one more crash, which the next view will record.
func (n *node) onProbation(name string, failsNow bool) bool {
	c := n.crashes[name]
	return c.until > n.now && (c.loops || failsNow)
}

// isSteadier reports whether p is less likely to be in a crash loop than this process. That is so
// if this one has just started, and p is older by more than a lease. Every process's clock starts
// at the same value, so p.sent shows p's age.
func (c *coordinator) isSteadier(p *process) bool {
	return c.now-origin < crashLoopTime(c.lease()) && p.sent > c.now+c.lease()
}
