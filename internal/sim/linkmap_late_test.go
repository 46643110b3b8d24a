//go:build !race

package sim

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/linkmap"
)

// On a slow link an indirect ack through the third zone arrives before the direct one.
func TestSlowLinkIsNotCalledLossy(t *testing.T) {
	for _, more := range []time.Duration{150 * time.Millisecond, 200 * time.Millisecond, 600 * time.Millisecond} {
		m := newMapped(6, 3, 1, 0)
		m.collect(5 * time.Second)
		m.Run(10 * time.Minute)
		m.bothWays(m.rack(1), m.rack(2), m.delay(more/2))
		m.Run(3 * time.Minute)
		if len(m.alerts) != 1 || m.alerts[0].Symptom != linkmap.Slow || m.found() != "link[r1] [r2]" {
			t.Errorf("%v more: alerts = %+v; want one, for the slow link between r1 and r2", more, m.alerts)
		}
		if lost := m.matrix(t, 3*time.Minute, false).Cell(1, 2).Lost; lost > 0 {
			t.Errorf("%v more: the map shows %d lost pings; want none", more, lost)
		}
	}
}
