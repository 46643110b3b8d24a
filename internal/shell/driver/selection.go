package driver

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// Calling a NodeSelectionDelegate is expensive, because it gets a copy of every member. With up to
// alwaysSelectUpTo members, it is called before each timer step. With more, its answer is cached
// for selectionPerMember times the number of members, and at most for selectionLasts. If the number
// of members in any state has changed, the answer expires in a tenth of that time, because a new
// member gets no gossip until it is selected, and selected members may have died.
const (
	alwaysSelectUpTo   = 1000
	selectionPerMember = time.Millisecond
	selectionLasts     = 10 * time.Second
)

// selection caches the last answer of the NodeSelectionDelegate. Only Run uses it.
type selection struct {
	swim.Selection
	survey Survey // stored, because a method value allocates
	at     time.Time
	counts [4]int // number of members in each state when the delegate answered
}

// stale reports whether the delegate must be asked again. counts has the number of members in each
// state.
func (s *selection) stale(now time.Time, counts [4]int) bool {
	n := counts[swim.Alive] + counts[swim.Suspect] + counts[swim.Dead] + counts[swim.Left]
	lasts := min(time.Duration(n)*selectionPerMember, selectionLasts)
	if counts != s.counts {
		lasts /= 10
	}
	return n <= alwaysSelectUpTo || now.Sub(s.at) >= lasts
}

// Survey calls visit for each member, with the driver's lock held. changed is when the member's
// state last changed.
type Survey func(visit func(n *swim.Node, incarnation uint32, changed time.Time))

func (d *Driver) survey(visit func(n *swim.Node, incarnation uint32, changed time.Time)) {
	d.ReadAt(func(s *core.Core, now time.Time) { s.Survey(now, visit) })
}
