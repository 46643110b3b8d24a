package sharding

import (
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang/groupcache/consistenthash"
	"github.com/grafana/ckit/peer"
	"github.com/grafana/ckit/shard"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/ring"
	"github.com/swimguard/memberlist/test/internal/target"
	"github.com/swimguard/memberlist/view"
)

// lookups has the calls of one row of the table. A call that it does not offer is nil.
type lookups struct {
	name       string
	one, three func(key string) (first string)
	change     func()
}

func ringOf(names []string) lookups {
	var nodes []*memberlist.Node
	for _, name := range names {
		nodes = append(nodes, &memberlist.Node{Name: name})
	}
	s := ring.NewSnapshot(nodes)
	return lookups{
		name:   "`ring`",
		one:    func(key string) string { return s.Owners(key, 1)[0].Name },
		three:  func(key string) string { return s.Owners(key, 3)[0].Name },
		change: func() { s = ring.NewSnapshot(nodes) },
	}
}

// groupOf runs a whole group in virtual time. A member keeps its last view after Shutdown.
func groupOf(t *testing.T, size int) lookups {
	var g *view.Group
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewCluster(t, size, func(conf *memberlist.Config) { conf.LogOutput = io.Discard })
		for _, list := range c.Members() {
			var err error
			g, err = view.Start(list, view.Config{Expect: size, Slog: slog.New(slog.DiscardHandler)})
			must(t, err)
			defer g.Shutdown()
		}
		time.Sleep(15 * time.Second)
	})
	if got := len(g.Owners("key", size)); got != size {
		t.Fatalf("the view has %d of %d members", got, size)
	}
	return lookups{
		name:  "`view.Group`",
		one:   func(key string) string { return g.Owners(key, 1)[0] },
		three: func(key string) string { return g.Owners(key, 3)[0] },
	}
}

func ckitOf(names []string) lookups {
	var peers []peer.Peer
	for _, name := range names {
		peers = append(peers, peer.Peer{Name: name, State: peer.StateParticipant})
	}
	s := shard.Ring(512)
	change := func() { s.SetPeers(slices.Clone(peers)) }
	change()
	lookup := func(n int) func(string) string {
		return func(key string) string {
			owners, _ := s.Lookup(shard.StringKey(key), n, shard.OpReadWrite)
			return owners[0].Name
		}
	}
	return lookups{name: "ckit", one: lookup(1), three: lookup(3), change: change}
}

func groupcacheOf(names []string) lookups {
	var m *consistenthash.Map
	change := func() {
		m = consistenthash.New(50, nil)
		m.Add(names...)
	}
	change()
	return lookups{name: "groupcache", one: m.Get, change: change}
}

// TestOwnersTable prints the table "owners" of docs/measurements.md.
func TestOwnersTable(t *testing.T) {
	if *runs == 0 {
		t.Skip("needs -runs")
	}
	fmt.Print("| members and library | one owner | three owners | a change of members | keys of the fullest member, relative to the mean |\n|---|--:|--:|--:|--:|\n")
	for _, size := range []int{10, 100, 1000} {
		names := texts("cache-7d9f8b6c54-pod-", size)
		ckitOne, ckitThree := ckitOf(names).printRow(size)
		groupcacheOf(names).printRow(size)
		if size > 100 { // no target, and a whole group would take minutes
			ringOf(names).printRow(size)
			continue
		}
		for _, l := range []lookups{ringOf(names), groupOf(t, size)} {
			one, three := l.printRow(size)
			target.AtMost(t, fmt.Sprint(l.name, ", one owner among ", size), ckitOne, one)
			target.AtMost(t, fmt.Sprint(l.name, ", three owners among ", size), ckitThree, three)
		}
	}
}

func (l lookups) printRow(size int) (one, three time.Duration) {
	const keyCount = 1 << 16 // too many for the CPU to learn their branches
	keys := texts("user/", keyCount)
	var threeCell, changeCell string
	one = median(func(i int) { l.one(keys[i%keyCount]) })
	if l.three != nil {
		three = median(func(i int) { l.three(keys[i%keyCount]) })
		threeCell = fmt.Sprintf("%.2f µs", three.Seconds()*1e6)
	}
	if l.change != nil {
		changeCell = fmt.Sprintf("%.3f ms", median(func(int) { l.change() }).Seconds()*1e3)
	}
	fmt.Printf("| %d, %s | %.2f µs | %s | %s | %.2f |\n", size, l.name, one.Seconds()*1e6, threeCell, changeCell, fullest(l.one, size, 10_000))
	return one, three
}

// fullest returns the keys of the member that has most, divided by the mean.
func fullest(owner func(string) string, members, keysPerMember int) float64 {
	counts := map[string]int{}
	for i := range members * keysPerMember {
		counts[owner(fmt.Sprint("user/", i))]++
	}
	return float64(slices.Max(slices.Collect(maps.Values(counts)))) / float64(keysPerMember)
}
