//go:build unix

package serfvs

import (
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/serf"
)

var full = flag.Bool("full", false, "measure the figures in full")

// load is count events or queries, each from a random member.
type load struct {
	members, count int
	pause          time.Duration // between two of them
	loss           float64
}

// sized returns small in the ordinary run, and large in the full one.
func sized(small load, large ...load) []load {
	if *full {
		return large
	}
	return []load{small}
}

// lossy returns each load at 0, 10 and 20 % loss.
func lossy(loads []load) (all []load) {
	for _, l := range loads {
		for _, l.loss = range []float64{0, 0.1, 0.2} {
			all = append(all, l)
		}
	}
	return all
}

// compare prints a table with a row for each load and kind. measure returns the cells under head.
func compare(t *testing.T, loads []load, head string, measure func(*cluster, *kind, load) string) {
	// Serf allocates much more. With the small heap of a test, the collector would double its CPU time.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	head = "| members | loss | library | " + head + " |"
	fmt.Printf("\n%s\n\n%s\n%s|\n", t.Name(), head, strings.Repeat("|---", strings.Count(head, "|")-1))
	for _, l := range loads {
		missed := map[*kind]int{}
		for _, k := range []*kind{theirs, ours} {
			t.Run(fmt.Sprintf("%s,%d,%v", k.name, l.members, l.loss), func(t *testing.T) {
				run(t, func(c *cluster) {
					c.measuring = true
					c.troubled.Store(true)
					fmt.Printf("| %d | %.0f %% | %s | %s |\n", l.members, 100*l.loss, k.name, measure(c, k, l))
					missed[k] = c.missed
				})
			})
		}
		const luck = 3 // the counts are small
		if l.pause != overload && missed[ours] > missed[theirs]/10+luck {
			t.Errorf("%+v: %d missed, more than a tenth of Serf's %d", l, missed[ours], missed[theirs])
		}
	}
}

// apply forms the cluster and calls send for each event or query. It returns the cells under
// costHead: what one of them has cost each member, until tail after the last one.
func (c *cluster) apply(k *kind, l load, tail time.Duration, send func(i int, from *member)) string {
	all := c.form(l.members, settings{noPushPull: true, fastGossip: c.fastGossip}, k)
	c.network.SetFaults(lan(l.loss))
	runtime.GC()
	before, cpu := c.network.Stats(), c.cpuTime()
	for i := range l.count {
		send(i, all[rand.N(len(all))])
		time.Sleep(l.pause)
	}
	time.Sleep(tail)
	after, n := c.network.Stats(), float64(l.count*l.members)
	bytes := after.SentBytes + after.StreamBytes - before.SentBytes - before.StreamBytes
	return fmt.Sprintf("%.1f | %.3f | %.1f µs", float64(bytes)/n, float64(after.Sent-before.Sent)/n, float64((c.cpuTime()-cpu).Microseconds())/n)
}

const costHead = "bytes | packets | CPU"

func (c *cluster) cpuTime() time.Duration {
	var u syscall.Rusage
	c.must(syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// outcome says how many members an event has reached or a query has heard, and when the last one.
type outcome struct {
	members int
	took    time.Duration
}

const outcomeHead = "complete | time to all, median | 90th percentile | missed"

// summary returns the cells under outcomeHead.
func (c *cluster) summary(outcomes []outcome, members int) string {
	var times []time.Duration
	missed, total := 0, len(outcomes)*(members-1)
	for _, o := range outcomes {
		if missed += members - max(1, o.members); o.members == members {
			times = append(times, o.took)
		}
	}
	c.missed = missed
	slices.Sort(times)
	quantile := func(q float64) string {
		if i := int(math.Ceil(q*float64(len(outcomes)))) - 1; i < len(times) {
			return fmt.Sprint(times[i].Milliseconds(), " ms")
		}
		return "never"
	}
	return fmt.Sprintf("%d of %d | %s | %s | %d of %d (%.3g %%)",
		len(times), len(outcomes), quantile(0.5), quantile(0.9), missed, total, 100*float64(missed)/float64(total))
}

// payload returns 16 bytes, which begin with i.
func payload(i int) []byte {
	return fmt.Appendf(binary.BigEndian.AppendUint32(nil, uint32(i)), "%012x", rand.Uint64()>>16)
}

// measureEvents counts an event as missed if gossip has not brought it within 5 s. An event that the
// sender refuses is missed by all others.
func measureEvents(c *cluster, k *kind, l load) string {
	var mu sync.Mutex
	sent, outcomes := make([]time.Time, l.count), make([]outcome, l.count)
	c.onEvent = func(payload []byte, byGossip bool) { // a push/pull does not carry the flag Coalesce
		mu.Lock()
		defer mu.Unlock()
		i := binary.BigEndian.Uint32(payload)
		if took := time.Since(sent[i]); byGossip && took <= spread {
			outcomes[i] = outcome{outcomes[i].members + 1, took}
		}
	}
	cost := c.apply(k, l, spread, func(i int, from *member) {
		sent[i] = time.Now()
		if err := from.UserEvent("deploy", payload(i), true); !errors.Is(err, serf.ErrBacklog) {
			c.must(err)
		}
	})
	mu.Lock()
	defer mu.Unlock()
	return c.summary(outcomes, l.members) + " | " + cost
}

// measureQueries counts an answer as missed if it has not come within the default timeout.
func measureQueries(c *cluster, k *kind, l load) string {
	var queries sync.WaitGroup
	outcomes := make([]outcome, l.count)
	cost := c.apply(k, l, 2*spread, func(i int, from *member) {
		queries.Go(func() {
			r, err := from.ask("load", payload(i), params{})
			if err != nil {
				c.t.Error(err)
			}
			for n, a := range r.answers {
				outcomes[i] = outcome{n + 1, a.Took}
			}
		})
	})
	queries.Wait()
	return c.summary(outcomes, l.members) + " | " + cost
}

const (
	head = outcomeHead + " | " + costHead

	// apart lets the gossip of one message end before the next is sent.
	apart = 2030 * time.Millisecond
)

func TestFiguresSingleEvents(t *testing.T) {
	compare(t, lossy(sized(load{10, 10, apart, 0}, load{10, 100, apart, 0}, load{50, 30, apart, 0}, load{100, 10, apart, 0})), head, measureEvents)
}

// Among 100 members Serf misses fewer than one delivery in 10,000. Events that share their packets
// give enough deliveries to count that.
func TestFigures20EventsASecond(t *testing.T) {
	const pause = time.Second / 20
	compare(t, lossy(sized(load{10, 100, pause, 0}, load{10, 1200, pause, 0}, load{50, 600, pause, 0}, load{100, 1200, pause, 0})), head, measureEvents)
}

// overload is a pause between events at which both libraries miss about half of them by default.
const overload = time.Second / 1000

func TestFigures1000EventsASecond(t *testing.T) {
	compare(t, sized(load{5, 1000, overload, 0}, load{10, 10000, overload, 0}, load{100, 5000, overload, 0}), head, measureEvents)
}

// With a GossipInterval of 10 ms there are enough packets for them.
func TestFigures1000EventsASecondWithFastGossip(t *testing.T) {
	compare(t, sized(load{5, 200, overload, 0}, load{10, 5000, overload, 0}, load{100, 2000, overload, 0}), head, func(c *cluster, k *kind, l load) string {
		c.fastGossip = true
		return measureEvents(c, k, l)
	})
}

func TestFiguresQueries(t *testing.T) {
	compare(t, lossy(sized(load{10, 10, apart, 0}, load{10, 100, apart, 0}, load{100, 10, apart, 0})), head, measureQueries)
}

// The memory includes the network's, and for Serf one goroutine of the adapter.
func TestFiguresIdleMemory(t *testing.T) {
	inUse := func() (heap, stacks, goroutines float64) {
		runtime.GC()
		runtime.GC() // the second one empties the pools
		var s runtime.MemStats
		runtime.ReadMemStats(&s)
		return float64(s.HeapAlloc), float64(s.StackInuse), float64(runtime.NumGoroutine())
	}
	compare(t, sized(load{members: 10}, load{members: 10}, load{members: 100}), "heap | stacks | goroutines | packet bytes a second", func(c *cluster, k *kind, l load) string {
		heap0, stacks0, goroutines0 := inUse()
		c.form(l.members, settings{}, k)
		before := c.network.Stats().SentBytes
		time.Sleep(time.Minute)
		sent := float64(c.network.Stats().SentBytes-before) / 60
		heap, stacks, goroutines := inUse()
		n := float64(l.members)
		return fmt.Sprintf("%.0f KB | %.0f KB | %.0f | %.0f", (heap-heap0)/n/1000, (stacks-stacks0)/n/1000, (goroutines-goroutines0)/n, sent/n)
	})
}
