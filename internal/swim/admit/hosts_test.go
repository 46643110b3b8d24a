package admit

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

func hostNumber(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})
}

// gateWithHosts returns a gate for n members, each on its own host.
func gateWithHosts(n int, now time.Time) *Gate {
	g := new(New(new(swim.LAN()), new(table.Table)))
	for i := range n {
		g.table.Insert(&swim.Record{Node: swim.Node{Name: fmt.Sprint("n", i), Addr: hostNumber(i).AsSlice(), Port: 7946}}, 1, now)
	}
	return g
}

func (g *Gate) acceptsHost(now time.Time, i int) bool {
	g.hosts.sender = netip.AddrPortFrom(hostNumber(i), 7946)
	return g.SentByMember(now)
}

// When many nodes join a large cluster, the updates come from thousands of members in a second.
func TestUpdatesFromEveryMemberOfALargeTableCount(t *testing.T) {
	const n = 10_000
	now := time.Unix(1e9, 0)
	g := gateWithHosts(n, now)
	everyMember := func(when string) {
		for i := 2; i < n; i++ {
			if !g.acceptsHost(now, i) {
				t.Fatalf("%s: the update from member %d does not count", when, i)
			}
		}
	}
	everyMember("at first")
	moved := g.table.All()[1]
	g.table.Set(moved, moved.Record().WithAddr(hostNumber(n).AsSlice()), now)
	if g.acceptsHost(now, 1) || !g.acceptsHost(now, n) {
		t.Error("the host from which a member has moved counts, or its new one does not")
	}
	g.table.Set(g.table.All()[0], &swim.Record{Node: swim.Node{Name: "n0", State: swim.Dead}}, now)
	g.table.RemoveGone(func(*table.Member) bool { return true })
	if g.acceptsHost(now, 0) {
		t.Error("the host of a removed member counts")
	}
	everyMember("with new places")
}

func BenchmarkSentByMember(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 1))
	for _, n := range []int{1000, 10_000, 100_000} {
		now := time.Unix(1e9, 0)
		g := gateWithHosts(n, now)
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				now = now.Add(time.Second)
				g.acceptsHost(now, rng.IntN(n))
			}
		})
	}
}
