package pushpull

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// When two clusters become one, only the two nodes that meet exchange their user states. The other members would
// wait for a regular push/pull, which takes a minute on a WAN. A layer that finds news in such a state calls ShareState.

// maxShared is how many members ShareState dials. In a larger cluster, regular push/pulls reach the rest.
const maxShared = 32

// lastMerger holds the names of the members that this node had before it last met another cluster.
type lastMerger struct{ ownPart atomic.Pointer[[]string] }

func (m *lastMerger) remember(members []*swim.Node) {
	var names []string
	for _, i := range rand.Perm(len(members))[:min(len(members), maxShared)] {
		names = append(names, members[i].Name)
	}
	m.ownPart.Store(&names)
}

// ShareState implements peek.ShareState.
func (e *Exchanger) ShareState() {
	if names := e.merger.ownPart.Swap(nil); names != nil {
		e.driver.Step(func(s *core.Core, now time.Time) { s.ShareState(now, *names) })
	}
}
