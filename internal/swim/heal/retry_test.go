package heal

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// No other member may know the seed, so a node must not leave the retries to the others for long.
func TestEachMemberRetriesALostSeedInBoundedTime(t *testing.T) {
	for members, bound := range map[int]time.Duration{
		3:   15 * time.Second,
		33:  30 * time.Second,
		200: 105 * time.Second,
	} {
		h, now := loneSearch()
		for i := 2; i < members; i++ {
			h.join(now, fmt.Sprint("n", i), byte(i))
		}
		for run := range 50 {
			m := h.join(now, fmt.Sprint("seed", run), 250)
			h.RememberSeeds(now, []swim.Seed{{Arg: "seed", Addr: m.Addr(), Answered: true}})
			h.SeedReached("seed", m.Addr(), m.Name())
			h.die(now, m)
			for attempt := range 10 {
				due := h.seedOf("seed").due
				if due.Sub(now) > bound || len(h.TrySeeds(due)) != 1 {
					t.Fatalf("among %d: no attempt %d within %v", members, attempt, bound)
				}
				now = due
				h.SeedTried(now, "seed", false)
			}
		}
	}
}
