package pushpull

import (
	"math/rand/v2"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// When two clusters become one, only the two nodes that meet exchange their user states. The other members would
// wait for a regular push/pull, which takes a minute on a WAN. A layer that finds news in such a state calls ShareState.
//
// With package serf, members of the older cluster drop the events of the newer one as too old if
// they have had more than EventBuffer events, or have joined with ignoreOld after any event.

// maxShared is how many members ShareState dials. In a larger cluster, regular push/pulls reach the rest.
const maxShared = 32

// shareWithin is how long after a merger a state counts as that of the other cluster.
const shareWithin = time.Minute

// merger is what a node remembers of its last meeting with another cluster.
type merger struct {
	at      time.Time
	ownPart []string // members that it had before
}

func newMerger(members []*swim.Node) *merger {
	m := &merger{at: time.Now()}
	for _, i := range rand.Perm(len(members))[:min(len(members), maxShared)] {
		m.ownPart = append(m.ownPart, members[i].Name)
	}
	return m
}

// ShareState exchanges user states with the members that this node had before it met another
// cluster, once and within shareWithin. It does not wait.
func (e *Exchanger) ShareState() {
	if m := e.merger.Swap(nil); m != nil && time.Since(m.at) < shareWithin {
		e.driver.Step(func(s *core.Core, now time.Time) { s.ShareState(now, m.ownPart) })
	}
}
