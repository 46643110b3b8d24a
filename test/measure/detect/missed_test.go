package detect

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/target"
)

// missedChanges happen while one member is cut off. The cluster does not track metadata, so that
// change waits until all members know it, and returns how long that has taken.
var missedChanges = []struct {
	name  string
	apply func(c *cluster, n *node) (metadataKnownAfter time.Duration)
}{
	{"a join", func(c *cluster, via *node) time.Duration {
		c.mu.Lock()
		newcomer := c.add()
		c.mu.Unlock()
		c.start(newcomer, false)
		c.join(newcomer, via)
		return 0
	}},
	{"a leave", func(c *cluster, n *node) time.Duration {
		c.mu.Lock()
		c.setUp(n, false)
		c.mu.Unlock()
		n.m.Leave(5 * time.Second)
		n.m.Shutdown()
		return 0
	}},
	{"a kill", func(c *cluster, n *node) time.Duration {
		n.link.Shutdown() // the others see its streams end
		c.crash(n)
		return 0
	}},
	{"new metadata", func(c *cluster, n *node) time.Duration {
		took, _, _ := spread(c, []*node{n}, missedLimit)
		return took
	}},
}

const (
	changeAfter = 10 * time.Millisecond // from the start of the outage
	missedLimit = 5 * time.Minute
)

// missChange cuts one member off while another one changes. It returns the time from the end of the
// outage until all lists are right.
func missChange(c *cluster, outage time.Duration, apply func(*cluster, *node) time.Duration) time.Duration {
	c.startAll()
	order := c.rng.Perm(len(c.nodes))
	cutOff, changing := c.nodes[order[0]], c.nodes[order[1]]
	c.network.Partition([]string{cutOff.name})
	end := time.Now().Add(outage)
	time.AfterFunc(outage, c.network.Heal)
	time.Sleep(changeAfter)
	metadata := apply(c, changing)
	if metadata == never {
		return never
	}
	time.Sleep(time.Until(end))
	return max(c.untilAgreed(end, missedLimit), changeAfter+metadata-outage)
}

// The targets hold for 19 of 20 runs. The ordinary run has too few for that, and checks the median.
func TestMissedUpdates(t *testing.T) {
	type outage struct{ lasts, target time.Duration }
	short := outage{time.Second, 5 * time.Second}
	long := outage{time.Minute, 15 * time.Second}
	o := options{nodes: sized(8, 32)}
	sideBySide(t)
	for _, out := range sized([]outage{short}, []outage{short, long}) {
		for _, change := range missedChanges {
			play := func(c *cluster, took *times) {
				*took = append(*took, missChange(c, out.lasts, change.apply))
			}
			us := repeat(t, wired, o, runs(7, 20), play)
			them := repeat(t, incumbent, o, runs(1, 7), play)
			what := fmt.Sprintf("one of %d is cut off for %.0f s, and misses %s", o.nodes, out.lasts.Seconds(), change.name)
			row(t, what, us, them)
			slices.Sort(us)
			checked := sized(us.median(), us[len(us)-1-len(us)/20])
			if checked > out.target || us.most() == never {
				target.Missed(t, what, secs(out.target), secs(checked)+", and at worst "+secs(us.most()))
			}
		}
	}
}
