package linkmap

import (
	"strings"
	"testing"
	"time"
)

// slowZone1 gives the round trips from and to the zone z1 thirty times their usual length.
func (c *logs) slowZone1() {
	c.trip = func(a, b int) time.Duration {
		if c.inZone1(a) || c.inZone1(b) {
			return 30 * quickTrip
		}
		return quickTrip
	}
}

// The map takes the first five minutes for usual, because it knows nothing else.
func TestSlowStartDoesNotHideALaterSlowdown(t *testing.T) {
	c := newLogs(12, 3, 1)
	c.slowZone1()
	c.open()
	c.run(5 * time.Minute)
	c.slowDown(nowhere)
	c.run(20 * time.Minute)
	c.slowZone1()
	c.run(3 * time.Minute)
	const want = "group z1/r1 is slow"
	if len(c.alerts) != 1 || !strings.HasPrefix(c.alerts[0].Text, want) {
		t.Errorf("alerts after three minutes of the second slowdown: %+v; want one with %q", c.alerts, want)
	}
}

func TestFirstLookNamesAZoneThatIsSlowAgainAndAgain(t *testing.T) {
	c := newLogs(12, 3, 1)
	for range 4 {
		c.slowDown(nowhere)
		c.run(5 * time.Minute)
		c.slowZone1()
		c.run(2 * time.Minute)
	}
	if got, want := c.firstLook(), "group[z1/r1]"; got != want {
		t.Errorf("a first look in the fourth slowdown finds %q, want %q", got, want)
	}
}
