//go:build !race

package sim

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// Suspect messages about a fifth of the members take several packets, and still travel at the speed
// of the network.
func TestDetectManySuspicions(t *testing.T) {
	testkit.Long(t)
	for _, n := range []int{128, fewOrFull(256, 1000)} {
		var took []time.Duration
		for seed := range runsOf(5, 5) {
			c := warmCluster(n, uint64(seed), fixedLink, nil)
			suspect, others := c.Nodes[:n/5], c.Nodes[n/5:]
			missing := len(suspect) * len(others)
			c.OnTrace = func(_ *Node, e swim.TraceEvent) {
				if e.Kind == swim.TraceSuspect {
					missing--
				}
			}
			for i, x := range suspect {
				c.crash(x)
				c.accuse(others[i], x, 1, others[i].Name, false)
			}
			start := c.Net.Now()
			c.RunUntil(5*time.Second, time.Millisecond, func() bool { return missing <= 0 })
			took = append(took, c.Net.Now()-start)
		}
		t.Logf("%d of %d suspected: all know all after %v", n/5, n, took)
		if median := durationQuantile(took, 0.5); median > 200*time.Millisecond {
			t.Errorf("%d members: the median is %v", n, median)
		}
	}
}
