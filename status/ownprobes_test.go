package status_test

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/status"
)

func TestRoundTripOfAMemberFollowsALastingRise(t *testing.T) {
	inRacks(t, status.Options{}, func(t *testing.T, c *racks) {
		for _, step := range []struct{ there, lasts, want time.Duration }{
			{79 * time.Millisecond, 8 * time.Second, 2 * time.Millisecond}, // two probes at most
			{79 * time.Millisecond, time.Minute, 80 * time.Millisecond},
			{time.Millisecond, 20 * time.Second, 2 * time.Millisecond},
		} {
			c.SetLink("a1", "b2", memberlisttest.Faults{Latency: step.there})
			time.Sleep(step.lasts)
			if m, _ := c.server.Member("b2"); (m.RTT - step.want).Abs() > step.want/20 {
				t.Errorf("%v after %v with a latency of %v, want %v", m.RTT, step.lasts, step.there, step.want)
			}
		}
	})
}
