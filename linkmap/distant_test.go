package linkmap

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// twoSites is a cluster whose last members are 30 ms away from the first ones.
type twoSites struct {
	members, near int
	tags          bool // each site is a zone; otherwise all members are in one group
	returning     bool // the distant members have been there before
}

// arrive runs the cluster, with a map, until its distant members have just started. Round trips take
// as much longer as delay says.
func (s twoSites) arrive(delay *time.Duration) *logs {
	c := newLogs(s.members, 1, 1)
	c.trip = func(a, b int) time.Duration {
		if (a < s.near) != (b < s.near) {
			return *delay + 30*quickTrip
		}
		return *delay + quickTrip
	}
	for i := s.near; i < s.members && s.tags; i++ {
		c.members[i].Group = "z1/r1"
	}
	if s.returning {
		c.open()
		c.run(10 * time.Minute)
	}
	for i := s.near; i < s.members; i++ {
		c.members[i].State = memberlist.StateLeft
		c.members[i].Since = c.now
	}
	if !s.returning {
		c.open()
		c.run(5 * time.Minute)
	}
	c.run(5 * time.Minute)
	for i := s.near; i < s.members; i++ {
		c.startMember(i)
	}
	return c
}

func eachOfTwoSites(t *testing.T, f func(t *testing.T, s twoSites)) {
	layouts := []twoSites{{members: 6, near: 4}, {members: 9, near: 3}, {members: 4, near: 3}}
	for _, s := range layouts {
		for _, s.tags = range []bool{false, true} {
			for _, s.returning = range []bool{false, true} {
				t.Run(fmt.Sprintf("%+v", s), func(t *testing.T) { f(t, s) })
			}
		}
	}
}

func TestDistantMembersArriveWithoutAFinding(t *testing.T) {
	testkit.Slow(t)
	eachOfTwoSites(t, func(t *testing.T, s twoSites) {
		watched := s.arrive(new(time.Duration))
		watched.run(10 * time.Minute)
		for _, a := range watched.alerts {
			t.Errorf("alert %q, want none", a.Text)
		}

		visited := s.arrive(new(time.Duration))
		visited.m = nil
		for minute := 1; minute <= 5; minute++ {
			visited.run(time.Minute)
			if found := visited.firstLook(); found != "" {
				t.Errorf("a first look %d min after the arrival finds %q, want nothing", minute, found)
			}
		}
	})
}

func TestSlowdownIsFoundAfterDistantMembersHaveArrived(t *testing.T) {
	testkit.Slow(t)
	eachOfTwoSites(t, func(t *testing.T, s twoSites) {
		var delay time.Duration
		c := s.arrive(&delay)
		c.run(4 * time.Minute)
		before := len(c.alerts)
		delay = slowTrip
		c.run(2 * time.Minute)
		if got := c.alerts[before:]; len(got) == 0 || got[0].Symptom != Slow || got[0].Recovered {
			t.Errorf("alerts after all round trips gained %v: %+v; want a slowdown", delay, got)
		}
		if c.firstLook() == "" {
			t.Errorf("a first look finds nothing after all round trips gained %v; want a slowdown", delay)
		}
	})
}

// The near members are as quick as before, so only the distant pairs show the rise.
func TestSlowdownTowardsDistantMembersIsFound(t *testing.T) {
	testkit.Slow(t)
	eachOfTwoSites(t, func(t *testing.T, s twoSites) {
		c := s.arrive(new(time.Duration))
		c.run(4 * time.Minute)
		before := len(c.alerts)
		c.trip = func(a, b int) time.Duration {
			if (a < s.near) != (b < s.near) {
				return 2 * slowTrip
			}
			return quickTrip
		}
		c.run(3 * time.Minute)
		if got := c.alerts[before:]; len(got) == 0 || got[0].Symptom != Slow || got[0].Recovered {
			t.Errorf("alerts after the sites went from 30 to 200 ms: %+v; want a slowdown", got)
		}
	})
}
