package linkmap

import (
	"testing"
	"time"
)

func TestHostThatWasAlwaysFarFromSomePeersIsNotSlow(t *testing.T) {
	for seed := range uint64(3) {
		c := newLogs(12, 1, seed)
		c.trip = func(a, b int) time.Duration {
			if min(a, b) == 1 && max(a, b) >= 7 { // five of its eleven peers
				return slowTrip
			}
			return quickTrip
		}
		c.run(10 * time.Minute)
		for look := range 12 {
			c.run(time.Minute)
			if found := c.firstLook(); found != "" {
				t.Errorf("seed %d: first look %d finds %q, want nothing", seed, look, found)
			}
		}
	}
}
