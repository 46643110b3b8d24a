package linkmap

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

// podsThatLeft returns n members of the first rack that left an hour before the start.
func podsThatLeft(n int) (pods []Member) {
	for i := range n {
		pods = append(pods, Member{Name: fmt.Sprint("pod", i), Group: "z0/r0", State: memberlist.StateLeft, Since: start.Add(-time.Hour)})
	}
	return pods
}

func TestDepartedMembersDoNotDelayAFindingOfLoss(t *testing.T) {
	const limit = 5 * time.Minute
	timeToFind := func(seed uint64, departed int) time.Duration {
		c := newLogs(8, 1, seed)
		c.departed = podsThatLeft(departed)
		c.run(3 * time.Minute)
		c.open()
		c.lost = func(a, b int) bool { return min(a, b) == 1 && max(a, b) == 2 && c.rng.IntN(100) < 30 }
		began := c.now
		for c.found() != "link[m1] [m2]" && c.now.Sub(began) < limit {
			c.run(c.pause)
		}
		return c.now.Sub(began)
	}
	for seed := range uint64(3) {
		want := timeToFind(seed, 0)
		if want >= limit {
			t.Fatalf("seed %d: without departed members, a link that loses 30 %% is not named within %v", seed, limit)
		}
		if got := timeToFind(seed, 1000); got != want {
			t.Errorf("seed %d: with 1,000 departed members a lossy link is named after %v, want %v as without them", seed, got, want)
		}
	}
}

func TestDepartedMembersDoNotThinTheHistory(t *testing.T) {
	c := newLogs(8, 1, 1)
	c.departed = podsThatLeft(1000)
	c.pause = time.Minute
	c.open()
	c.run(25 * time.Minute)
	past := c.m.Series(Place{}, Place{}, start.Add(time.Minute), start.Add(11*time.Minute), 1)
	if got, want := past[0].Samples, 8*600; got != want {
		t.Errorf("ten past minutes of eight members have %d round trips, want all %d", got, want)
	}
}

// Otherwise each large job that comes and goes would leave ten whole minutes in memory for a day.
func TestProbesOfALargeClusterAreThinnedAfterItHasShrunk(t *testing.T) {
	members := inZones(1000)
	m := mapOf(members)
	s := m.byName["m999"]
	for second := range 600 {
		s.sent = append(s.sent, probe{at: ticks(time.Duration(1+second) * time.Second), peer: m.byName["m0"].hash})
	}
	for i := 8; i < len(members); i++ {
		members[i].State = memberlist.StateLeft
		members[i].Since = start.Add(keptWhole)
	}
	m.SetMembers(members)
	m.Judge(start.Add(3 * keptWhole))
	if got := len(s.sent); got == 0 || got > 20 {
		t.Errorf("one of 1,000 members has left, and %d of its last 600 probes are kept; want 1 to 20", got)
	}
}

func TestDepartedMembersDoNotCostAPairItsProbe(t *testing.T) {
	const members = 1000 // a round takes as many seconds
	m := mapOf(append(inZones(members), podsThatLeft(1000)...))
	s := m.byName["m1"]
	for second := range members {
		s.sent = append(s.sent, probe{at: ticks(time.Duration(1+second) * time.Second), peer: m.byName["m0"].hash})
	}
	m.prune(start.Add(members*time.Second), s)
	if len(s.sent) != members {
		t.Errorf("%d probes of the last round are kept, want all %d", len(s.sent), members)
	}
}
