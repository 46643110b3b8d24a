package driver

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// A NodeSelectionDelegate gets a copy of every member. So it is asked before each step of the timer only
// in a table of up to alwaysSelectUpTo members. In a larger one its answer lasts for selectionPerMember times
// the number of members, and at most for selectionLasts. It lasts a tenth of that if the number of members in
// any state has changed, because a newcomer gets no gossip until it is selected, and selected members may have died.
const (
	alwaysSelectUpTo   = 1000
	selectionPerMember = time.Millisecond
	selectionLasts     = 10 * time.Second
)

// selection is the last answer of the NodeSelectionDelegate. It belongs to Run.
type selection struct {
	swim.Selection
	survey Survey // kept, because a method value allocates
	at     time.Time
	counts [4]int // of the members by state at that time
}

// stale reports whether the delegate must be asked again. counts are the members by state.
func (s *selection) stale(now time.Time, counts [4]int) bool {
	n := counts[swim.Alive] + counts[swim.Suspect] + counts[swim.Dead] + counts[swim.Left]
	lasts := min(time.Duration(n)*selectionPerMember, selectionLasts)
	if counts != s.counts {
		lasts /= 10
	}
	return n <= alwaysSelectUpTo || now.Sub(s.at) >= lasts
}

// Survey calls visit for each member, under the lock. changed is when its state last changed.
type Survey func(visit func(n *swim.Node, incarnation uint32, changed time.Time))

func (d *Driver) survey(visit func(n *swim.Node, incarnation uint32, changed time.Time)) {
	d.ReadAt(func(s *core.Core, now time.Time) { s.Survey(now, visit) })
}
