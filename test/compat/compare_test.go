package compat

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// crowd is a cluster size at which nodes of this library compare their tables in a push/pull.
const crowd = 40

// startCrowd returns a cluster whose members know each other.
func startCrowd(t *testing.T, m medium, md mode, p proportion) *cluster {
	c := newCluster(t, m, md, fakePace, p)
	for i := range c.plan {
		c.plan[i].wires = 2
	}
	c.start()
	c.joinFirst(c.nodes[1:]...)
	c.eventually(10*c.unit, "join", agree(c.nodes))
	return c
}

// v0.7.0 takes the hello of a comparison for a push/pull without members.
func TestComparisonsGoUnnoticed(t *testing.T) {
	var theirsAlone uint64
	for i, p := range []proportion{{0, crowd, theirs}, {1, crowd - 1, theirs}, {crowd / 2, crowd / 2, ours}, {crowd - 1, 1, theirs}, {crowd, 0, ours}} {
		bubble(t, func(t *testing.T) {
			m := newMemory()
			c := startCrowd(t, m, modes[0], p)
			defer c.close()
			c.wait(3 * c.unit)
			since, before := c.marks(), m.network.Stats().StreamBytes
			c.wait(20 * c.unit)
			bytes := m.network.Stats().StreamBytes - before
			t.Logf("%v: %d bytes on streams", p, bytes)
			if i == 0 {
				theirsAlone = bytes
			}
			if most := theirsAlone * []uint64{100, 110, 100, 25, 15}[i] / 100; bytes > most {
				t.Errorf("%v: %d bytes on streams, want at most %d", p, bytes, most)
			}

			// Only push/pulls carry the user state.
			for _, n := range c.speakers() {
				n.book().addState(n.name())
			}
			c.eventually(30*c.unit, "user state", func() string {
				for _, n := range c.nodes {
					for _, from := range c.speakers() {
						if !n.book().hasState(from.name()) {
							return fmt.Sprintf("%s lacks the state of %s", n.name(), from.name())
						}
					}
				}
				return ""
			})
			c.nobodyComplained(since, p)
		})
	}
}

func (c *cluster) nobodyComplained(since map[node]mark, p proportion) {
	c.t.Helper()
	for n, mark := range since {
		if lines := append(n.book().logSince(mark, "[ERR"), n.book().logSince(mark, "[WARN")...); len(lines) > 0 {
			c.t.Errorf("%v: %s logged %q", p, n.name(), lines)
		}
	}
}

// Under load this library sends short records, which v0.7.0 must never get.
func TestMixedCrowdKeepsChanging(t *testing.T) {
	for _, p := range []proportion{{crowd / 2, crowd / 2, ours}, {crowd - 1, 1, theirs}} {
		bubble(t, func(t *testing.T) {
			c := startCrowd(t, newMemory(), modes[0], p)
			defer c.close()
			c.wait(c.unit)
			since := c.marks()
			for i := range 1000 { // 100 changes a second
				n := c.nodes[i%crowd]
				n.book().setMeta(fmt.Sprint("change ", i))
				n.updateNode(10 * time.Millisecond) // times out, but the update still spreads
			}
			c.eventually(3*c.unit, "metadata", agree(c.nodes))
			c.nobodyComplained(since, p)
		})
	}
}

// A hello tells v0.7.0 nothing. So a node that has restarted without a Join must get a whole table.
func TestRestartedMemberIsTakenBackAmongComparisons(t *testing.T) {
	for _, k := range []kind{ours, theirs} {
		bubble(t, func(t *testing.T) {
			c := startCrowd(t, newMemory(), modes[0], proportion{crowd - 1, 1, ours})
			defer c.close()
			c.wait(3 * c.unit)
			old := c.of(k)[len(c.of(k))-1]
			c.remove(old)
			old.shutdown()
			c.add(k, old.config())
			c.eventually(5*time.Minute, "return", agree(c.nodes))
		})
	}
}

func TestRollingReplacementOfACrowd(t *testing.T) {
	testkit.Slow(t)
	bubble(t, func(t *testing.T) { roll(t, newMemory(), modes[0], fakePace, abruptly, crowd) })
}
