package reconcile

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// earlyNode is the EarlyState of a program with a user state, and a clock.
type earlyNode struct {
	Reconciler
	now time.Time
}

func newEarlyNode(members int) *earlyNode {
	now := time.Unix(1_800_000_000, 0)
	n := &earlyNode{reconcilerOf(members, now), now}
	n.Early.HasState()
	n.wait(time.Minute)
	return n
}

func (n *earlyNode) wait(d time.Duration) {
	n.now = n.now.Add(d)
	n.Early.Tick(n.now, 0)
}

// returns lets a member return after 10 s as dead.
func (n *earlyNode) returns(member int) {
	m := n.table.Named(fmt.Sprint("m", member))
	for _, state := range []swim.State{swim.Dead, swim.Alive} {
		record := m.Record().Copy()
		record.State = state
		n.table.Set(m, record, n.now)
	}
	n.Early.Returned(n.now, m.Name(), n.now.Add(-10*time.Second))
}

func (n *earlyNode) due(member int) bool {
	return n.Early.Due(n.now, n.table.Named(fmt.Sprint("m", member)), n.Interval())
}

func TestSignsOfMissedGossip(t *testing.T) {
	silence := func(d time.Duration) func(*earlyNode) {
		return func(n *earlyNode) { n.Early.Tick(n.now, d) }
	}
	returns := func(count int, ago time.Duration) func(*earlyNode) {
		return func(n *earlyNode) {
			for i := range count {
				n.returns(1 + i)
			}
			n.wait(ago)
		}
	}
	inTurn := func(first, second int, between time.Duration) func(*earlyNode) {
		return func(n *earlyNode) {
			n.returns(first)
			n.wait(between)
			n.returns(second)
		}
	}
	for name, tt := range map[string]struct {
		members int
		happens func(*earlyNode)
		answers int // the member that answers a probe
		want    bool
	}{
		"a silence":        {10, silence(2 * time.Second), 1, true},
		"a late timer":     {10, silence(1500 * time.Millisecond), 1, false},
		"a silence, alone": {1, silence(time.Minute), 0, false},
		"a dismissed sign": {10, func(n *earlyNode) { silence(time.Minute)(n); n.Early.Dismiss() }, 1, false},

		"a third returns":                   {12, returns(4, 20*time.Second), 1, true},
		"and another member answers":        {12, returns(4, 0), 5, false},
		"and one answers much later":        {12, returns(4, 31*time.Second), 1, false},
		"100 of 1,000 return":               {1000, returns(100, 20*time.Second), 1, true},
		"two return":                        {12, returns(2, 3*time.Second), 1, true},
		"a quarter has returned 4 s ago":    {12, returns(3, 4*time.Second), 1, false},
		"two return 9 s apart":              {12, inTurn(1, 2, 9*time.Second), 2, true},
		"one dies after the other's return": {12, inTurn(1, 2, 11*time.Second), 2, false},
		"one of three returns twice":        {3, inTurn(1, 1, 0), 1, false},
	} {
		n := newEarlyNode(tt.members)
		tt.happens(n)
		if got := n.due(tt.answers); got != tt.want {
			t.Errorf("%s: an exchange is due: %v, want %v", name, got, tt.want)
		}
		if n.due(tt.answers) {
			t.Errorf("%s: a second exchange is due", name)
		}
	}
}

func TestWhoExchangesNoStateEarly(t *testing.T) {
	for name, change := range map[string]func(*earlyNode){
		"a program without state": func(n *earlyNode) { n.Early.hasState = false },
		"package serf":            func(n *earlyNode) { n.p.StateRepairs = true },
		"an experiment":           func(n *earlyNode) { n.p.Off = swim.MechEarlyState },
		"no push/pulls":           func(n *earlyNode) { n.p.PushPullInterval = 0 },
	} {
		n := newEarlyNode(10)
		change(n)
		n.Early.Tick(n.now, time.Minute)
		if n.due(1) {
			t.Errorf("%s: an exchange is due after a silence", name)
		}
	}
}

func TestEarlyExchangesAreLimited(t *testing.T) {
	n := newEarlyNode(10)
	var got []int
	for second := range 600 {
		if second < 500 {
			n.Early.Tick(n.now, time.Minute)
		}
		if n.due(1) {
			got = append(got, second)
		}
		n.wait(time.Second)
	}
	if want := []int{0, 1, 240, 480}; !slices.Equal(got, want) {
		t.Errorf("exchanges in the seconds %v, want %v", got, want)
	}
	n.wait(time.Hour)
	if n.due(1) {
		t.Error("a sign that the limit has refused causes an exchange later")
	}
}
