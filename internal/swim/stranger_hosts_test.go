package swim

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"
)

func hostNumber(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})
}

// coreWithHosts returns a core with n members, each on its own host.
func coreWithHosts(n int, now time.Time) *Core {
	c := New(LAN(), rand.New(rand.NewPCG(1, 1)))
	for i := range n {
		c.table.insert(&Record{Node: Node{Name: fmt.Sprint("n", i), Addr: hostNumber(i).AsSlice(), Port: 7946}}, 1, now)
	}
	return c
}

func (c *Core) believesHost(now time.Time, i int) bool {
	c.hosts.sender = netip.AddrPortFrom(hostNumber(i), 7946)
	return c.sentByMember(now)
}

// When many nodes join a large cluster, the news comes from thousands of members in a second.
func TestNewsFromEveryMemberOfALargeTableCounts(t *testing.T) {
	const n = 10_000
	now := time.Unix(1e9, 0)
	c := coreWithHosts(n, now)
	everyMember := func(when string) {
		for i := 2; i < n; i++ {
			if !c.believesHost(now, i) {
				t.Fatalf("%s: the news of member %d does not count", when, i)
			}
		}
	}
	everyMember("at first")
	moved := c.table.all[1]
	c.table.set(moved, moved.node.withAddr(hostNumber(n).AsSlice()), now)
	if c.believesHost(now, 1) || !c.believesHost(now, n) {
		t.Error("the host from which a member has moved counts, or its new one does not")
	}
	c.table.removeIf(func(m *member) bool { return m.node.Name == "n0" })
	if c.believesHost(now, 0) {
		t.Error("the host of a removed member counts")
	}
	everyMember("with new places")
}

func BenchmarkSentByMember(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		now := time.Unix(1e9, 0)
		c := coreWithHosts(n, now)
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				now = now.Add(time.Second)
				c.believesHost(now, c.rng.IntN(n))
			}
		})
	}
}
