package pushpull

import (
	"math/rand/v2"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// When two clusters merge, only the two nodes that meet exchange their user states. The other
// members would wait for a regular push/pull, which takes a minute on a WAN. So a layer that finds
// new data in the other cluster's state calls ShareState, which passes it on at once.
//
// With package serf, members of the older cluster drop the events of the newer one as too old if
// they have had more than EventBuffer events, or have joined with ignoreOld after any event.

// maxShared is how many members ShareState dials. In a larger cluster, regular push/pulls reach the
// rest.
const maxShared = 32

// shareWithin is for how long after a merge of two clusters a user state is assumed to come from
// the other cluster.
const shareWithin = time.Minute

// merger describes the last merge of this node's cluster with another.
type merger struct {
	at      time.Time
	ownPart []string // up to maxShared of the members that this node had before
}

func newMerger(members []*swim.Node) *merger {
	m := &merger{at: time.Now()}
	for _, i := range rand.Perm(len(members))[:min(len(members), maxShared)] {
		m.ownPart = append(m.ownPart, members[i].Name)
	}
	return m
}

// ShareState starts to exchange user states with members that this node had before its cluster
// merged with another. It acts only once for each merge, and only within shareWithin. It does not
// wait.
func (e *Exchanger) ShareState() {
	if m := e.merger.Swap(nil); m != nil && time.Since(m.at) < shareWithin {
		e.driver.Step(func(s *core.Core, now time.Time) { s.ShareState(now, m.ownPart) })
	}
}
