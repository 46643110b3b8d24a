package memberlist

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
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

// selection is the last answer of the NodeSelectionDelegate. It belongs to timerLoop.
type selection struct {
	swim.Selection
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

// askSelection asks the NodeSelectionDelegate which members get gossip and push/pulls.
func (m *Memberlist) askSelection() (sel swim.Selection) {
	d := m.config.NodeSelection
	if d == nil {
		return swim.Selection{}
	}
	began := time.Now()
	call, ok := m.enterCall("SelectNodes", "", began)
	if !ok {
		return swim.Selection{}
	}
	defer m.leaveCall(call)
	defer m.reportSlow("SelectNodes", 1, began)
	var states []*NodeState
	m.mu.Lock()
	m.swim.Survey(m.clock.now(), func(n *swim.Node, incarnation uint32, changed time.Time) {
		s := &NodeState{Node: Node(*n), Incarnation: incarnation, State: n.State, StateChange: changed}
		s.Node.State = 0 // as in the Grafana fork, which this interface comes from
		states = append(states, s)
	})
	m.mu.Unlock()
	selected, preferred := d.SelectNodes(states)
	sel.Pool = make(map[string]bool, len(selected))
	for _, n := range selected {
		if n != nil {
			sel.Pool[n.Name] = true
		}
	}
	if preferred != nil {
		sel.Preferred = preferred.Name
	}
	return sel
}
