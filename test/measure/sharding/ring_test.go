package sharding

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/grafana/ckit/peer"
	"github.com/grafana/ckit/shard"
	original "github.com/hashicorp/memberlist"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/ring"
	"github.com/swimguard/memberlist/test/internal/theirnet"
	"github.com/swimguard/memberlist/view"
)

var runs = flag.Int("runs", 0, "how often the tables repeat each measurement")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRingAmongMembersOfTheOriginalAgreesWithView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer time.Sleep(time.Minute) // some goroutines of the original end only with their timers
		defer network.Close()
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.Transport, conf.LogOutput = "ours", network.Transport("ours"), io.Discard
		list, err := memberlist.Create(conf)
		must(t, err)
		defer list.Shutdown()
		for _, name := range []string{"a", "b", "c"} {
			c := original.DefaultLANConfig()
			c.Name, c.Transport, c.LogOutput = name, theirnet.Adapt(network.Transport(name)), io.Discard
			theirs, err := original.Create(c)
			must(t, err)
			defer theirs.Shutdown()
			_, err = theirs.Join([]string{list.LocalNode().Address()})
			must(t, err)
		}
		time.Sleep(time.Minute)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		steps := []struct {
			owners []string
			then   func(string)
		}{
			{[]string{"a", "b", "c", "ours"}, network.Pause},
			{[]string{"b", "c", "ours"}, network.Resume},
			{[]string{"a", "b", "c", "ours"}, nil},
		}
		for owners, err := range ring.New(list, ring.Options{}).Changes(ctx) {
			must(t, err)
			var names []string
			for _, n := range owners.Members() {
				names = append(names, n.Name)
			}
			slices.Sort(names)
			for i := range 100 {
				key, v := fmt.Sprint(i), view.View{Members: names}
				if got, want := fmt.Sprint(owners.Owners(key, 4)), fmt.Sprint(v.Owners(key, 4)); got != want || list.NumMembers() != 4 {
					t.Fatalf("%s among %d members, want %s", got, list.NumMembers(), want)
				}
			}
			if !slices.Equal(names, steps[0].owners) {
				continue // the member that was cut off has suspected others, and they refute
			}
			if len(steps) == 1 {
				break
			}
			steps[0].then("a")
			steps = steps[1:]
		}
	})
}

// sharder takes the names once. Each call of the result builds a new table, and returns its lookup.
type sharder func(names []string) (build func() (owner func(key string) string))

func ours(names []string) func() func(string) string {
	var nodes []*memberlist.Node
	for _, name := range names {
		nodes = append(nodes, &memberlist.Node{Name: name})
	}
	return func() func(string) string {
		s := ring.NewSnapshot(nodes)
		return func(key string) string { return s.Owner(key).Name }
	}
}

func ofCkit(create func() shard.Sharder) sharder {
	return func(names []string) func() func(string) string {
		var peers []peer.Peer
		for _, name := range names {
			peers = append(peers, peer.Peer{Name: name, State: peer.StateParticipant})
		}
		return func() func(string) string {
			s := create()
			s.SetPeers(slices.Clone(peers))
			return func(key string) string {
				owners, _ := s.Lookup(shard.StringKey(key), 1, shard.OpReadWrite)
				return owners[0].Name
			}
		}
	}
}

// TestSharderTable prints the costs of ring and of the sharders of grafana/ckit. A lookup includes
// hashing the key, and a change rebuilds the table.
func TestSharderTable(t *testing.T) {
	if *runs == 0 {
		t.Skip("needs -runs")
	}
	const keysPerMember = 1000
	fmt.Print("| members and sharder | lookup | change of a member | memory | most keys of a member, by the mean |\n|---|--:|--:|--:|--:|\n")
	for _, n := range []int{10, 100, 1000, 10_000} {
		names, keys := texts("pod-", n), texts("user/", 1024)
		for _, s := range []struct {
			name string
			sharder
		}{
			{"`ring`", ours},
			{"ckit: rendezvous", ofCkit(shard.Rendezvous)},
			{"ckit: ring of 512 tokens", ofCkit(func() shard.Sharder { return shard.Ring(512) })},
			{"ckit: multi-probe", ofCkit(shard.Multiprobe)},
		} {
			build := s.sharder(names)
			owner, size := sized(build, max(1, 1000/n))
			lookup, change := median(func(i int) { owner(keys[i%len(keys)]) }), median(func(int) { build() })
			balance := "too slow to count"
			if time.Duration(n*keysPerMember)*lookup < *balanceTime {
				balance = fmt.Sprintf("%.2f", fullest(owner, n, keysPerMember))
			}
			fmt.Printf("| %d, %s | %.2f µs | %.3f ms | %.1f KB | %s |\n", n, s.name, lookup.Seconds()*1e6, change.Seconds()*1e3, size/1000, balance)
		}
	}
}

var balanceTime = flag.Duration("balance", 3*time.Minute, "how long counting the keys of one sharder may take")

// texts returns n different strings in no order, as Members does.
func texts(prefix string, n int) (all []string) {
	for _, i := range rand.Perm(n) {
		all = append(all, fmt.Sprint(prefix, i))
	}
	return all
}

// sized builds that many tables, and returns one and its bytes.
func sized(build func() func(string) string, copies int) (func(string) string, float64) {
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	tables := make([]func(string) string, copies)
	before := heap()
	for i := range tables {
		tables[i] = build()
	}
	size := (heap() - before) / float64(copies)
	return tables[0], size
}

func median(f func(i int)) time.Duration {
	var times []time.Duration
	for range *runs {
		times = append(times, time.Duration(testing.Benchmark(func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				f(i)
			}
		}).NsPerOp()))
	}
	slices.Sort(times)
	return times[len(times)/2]
}
