//go:build unix

package serfvs

import (
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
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

// figures are the cells of one library in the table.
type figures struct{ took, missed, bytes, cpu string }

// compare prints a row for each share of lost packets. The ordinary run uses the small load, and
// -full uses the large load.
func compare(t *testing.T, what string, small, large load, losses []float64, measure func(*cluster, *kind, load) figures) {
	// Serf allocates much more. With the small heap of a test, the collector would double its processor time.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	l := small
	if *full {
		l = large
	}
	fmt.Fprintln(t.Output(), "| | until all have it, median | missed | bytes | processor time |\n|---|--:|--:|--:|--:|")
	for _, l.loss = range losses {
		missed, cells := map[*kind]int{}, map[*kind]figures{}
		for _, k := range []*kind{theirs, ours} {
			t.Run(fmt.Sprintf("%s,%v", k.name, l.loss), func(t *testing.T) {
				run(t, func(c *cluster) {
					c.measuring = true
					c.troubled.Store(true)
					cells[k] = measure(c, k, l)
					missed[k] = c.missed
				})
			})
		}
		us, them := cells[ours], cells[theirs]
		fmt.Fprintf(t.Output(), "| %s, %.0f %% loss | %s / %s | %s / %s | %s / %s | %s / %s |\n",
			what, 100*l.loss, us.took, them.took, us.missed, them.missed, us.bytes, them.bytes, us.cpu, them.cpu)
		const luck = 3 // the counts are small
		if l.pause != overload && missed[ours] > missed[theirs]/10+luck {
			t.Errorf("%+v: %d missed, more than a tenth of Serf's %d", l, missed[ours], missed[theirs])
		}
	}
}

// apply forms the cluster and calls send for each event or query. It returns the mean cost of one
// event or query for one member. The measurement ends when tail has passed after the last send.
func (c *cluster) apply(k *kind, l load, tail time.Duration, send func(i int, from *member)) figures {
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
	return figures{bytes: fmt.Sprintf("%.0f", float64(bytes)/n), cpu: fmt.Sprintf("%.0f µs", float64((c.cpuTime()-cpu).Microseconds())/n)}
}

func (c *cluster) cpuTime() time.Duration {
	var u syscall.Rusage
	c.must(syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// outcome says how many members have got an event or answered a query, and how long the last member took.
type outcome struct {
	members int
	took    time.Duration
}

// summary adds the time and the misses to f.
func (c *cluster) summary(f figures, outcomes []outcome, members int) figures {
	var times []time.Duration
	missed, total := 0, len(outcomes)*(members-1)
	for _, o := range outcomes {
		if missed += members - max(1, o.members); o.members == members {
			times = append(times, o.took)
		}
	}
	c.missed = missed
	slices.Sort(times)
	f.took, f.missed = "never", fmt.Sprintf("%.3g %%", 100*float64(missed)/float64(total))
	if half := (len(outcomes) - 1) / 2; half < len(times) {
		f.took = fmt.Sprint(times[half].Milliseconds(), " ms")
	}
	return f
}

// payload returns 16 bytes, which begin with i.
func payload(i int) []byte {
	return fmt.Appendf(binary.BigEndian.AppendUint32(nil, uint32(i)), "%012x", rand.Uint64()>>16)
}

// measureEvents counts an event as missed if gossip has not brought it within 5 s. An event that the
// sender refuses is missed by all others.
func measureEvents(c *cluster, k *kind, l load) figures {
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
	return c.summary(cost, outcomes, l.members)
}

// measureQueries counts an answer as missed if it has not come within the default timeout.
func measureQueries(c *cluster, k *kind, l load) figures {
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
	return c.summary(cost, outcomes, l.members)
}

const (
	apart    = 2030 * time.Millisecond // lets the gossip of one message end before the next is sent
	overload = time.Second / 1000      // both libraries miss about half of the events by default
)

var noLoss, withLoss = []float64{0}, []float64{0, 0.2}

func TestFiguresSingleEvents(t *testing.T) {
	compare(t, "one event", load{10, 10, apart, 0}, load{100, 10, apart, 0}, withLoss, measureEvents)
}

// Among 100 members Serf misses fewer than one delivery in 10,000. Events that share their packets
// give enough deliveries to count that.
//
// They also get lost together: a member misses several at once, and if all packets of a sender are
// lost, all members do. A tenth of Serf's count must be larger than such a clump. So the ordinary run has nine
// members, among which Serf misses 175 ± 20 deliveries with loss, and this library 0.4. Among ten, Serf
// sends twice as often, and would need a minute to miss that many. This library sends as often with nine as with ten.
func TestFigures20EventsASecond(t *testing.T) {
	const pause = time.Second / 20
	compare(t, "20 events a second", load{9, 600, pause, 0}, load{100, 1200, pause, 0}, withLoss, measureEvents)
}

// With a GossipInterval of 10 ms there are enough packets for the events.
func TestFigures1000EventsASecond(t *testing.T) {
	compare(t, "1,000 events a second", load{5, 1000, overload, 0}, load{100, 5000, overload, 0}, noLoss, measureEvents)
	compare(t, "the same with `GossipInterval` 10 ms", load{5, 200, overload, 0}, load{100, 2000, overload, 0}, noLoss, func(c *cluster, k *kind, l load) figures {
		c.fastGossip = true
		return measureEvents(c, k, l)
	})
}

// With loss, Serf misses 54 ± 7 answers in the ordinary run, and this library one.
func TestFiguresQueries(t *testing.T) {
	compare(t, "the answers to a query", load{10, 30, apart, 0}, load{100, 10, apart, 0}, withLoss, measureQueries)
}
