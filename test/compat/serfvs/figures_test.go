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
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/serf"
	"github.com/swimguard/memberlist/test/internal/target"
)

var full = flag.Bool("full", false, "measure the figures in full")

// load is count events or queries, each from a random member.
type load struct {
	members, count int
	pause          time.Duration // between two of them
	loss           float64
}

// figures are the results of one cluster.
type figures struct {
	all, most     time.Duration // until all members have a message, median; until 99 % of the deliveries are made
	missed, total int           // deliveries or answers
	bytes         float64       // for one member and message
	cpu           time.Duration // the same
	alarms        int64         // see cluster.alarms
}

const never = time.Duration(math.MaxInt64)

func (f figures) cells() []string {
	took := func(d time.Duration) string {
		if d == never {
			return "never"
		}
		return fmt.Sprint(d.Milliseconds(), " ms")
	}
	return []string{took(f.all), took(f.most), fmt.Sprintf("%.3g %%", 100*float64(f.missed)/float64(f.total)),
		fmt.Sprintf("%.0f", f.bytes), fmt.Sprint(f.cpu.Microseconds(), " µs")}
}

// method measures a load in a cluster in which these kinds take turns.
type method func(c *cluster, l load, kinds ...*kind) figures

func measure(t *testing.T, m method, l load, kinds ...*kind) (f figures) {
	// Serf allocates much more. With the small heap of a test, the collector would double its processor time.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	name := kinds[0].name
	if len(kinds) > 1 {
		name = "mixed"
	}
	t.Run(fmt.Sprintf("%s,%v", name, l.loss), func(t *testing.T) {
		run(t, func(c *cluster) {
			c.measuring = true
			c.troubled.Store(true)
			f = m(c, l, kinds...)
		})
	})
	return f
}

const header = "| | until all have it, median | 99th percentile | missed | bytes | CPU time |\n|---|--:|--:|--:|--:|--:|"

// label returns the name of a row with this load.
func (l load) label(what string) string {
	if l.loss > 0 {
		what += fmt.Sprintf(", %.0f %% loss", 100*l.loss)
	}
	return what
}

func printRow(t *testing.T, what string, l load, us, them figures) {
	row := "| " + l.label(what) + " |"
	for i, cell := range us.cells() {
		row += fmt.Sprintf(" %s / %s |", cell, them.cells()[i])
	}
	fmt.Fprintln(t.Output(), row)
}

// sized returns the small load in the ordinary run, and the large one with -full.
func sized(small, large load) load {
	if *full {
		return large
	}
	return small
}

// compare prints a row without loss and one with 20 %, and returns the figures of this library in the second.
func compare(t *testing.T, what string, l load, m method) (us figures) {
	fmt.Fprintln(t.Output(), header)
	for _, l.loss = range []float64{0, 0.2} {
		them := measure(t, m, l, theirs)
		us = measure(t, m, l, ours)
		printRow(t, what, l, us, them)
		const luck = 3 // the counts are small
		target.AtMost(t, l.label(what)+", missed", them.missed/10+luck, us.missed)
	}
	return us
}

// apply forms the cluster and calls send for each event or query. It returns the mean cost of one
// event or query for one member. The measurement ends when tail has passed after the last send.
func (c *cluster) apply(kinds []*kind, l load, tail time.Duration, send func(i int, from *member)) figures {
	all := c.form(l.members, settings{noPushPull: true}, kinds...)
	c.network.SetFaults(lan(l.loss))
	runtime.GC()
	before, cpu := c.network.Stats(), c.cpuTime()
	for i := range l.count {
		send(i, all[rand.N(len(all))])
		time.Sleep(l.pause)
	}
	time.Sleep(tail)
	after, n := c.network.Stats(), l.count*l.members
	bytes := after.SentBytes + after.StreamBytes - before.SentBytes - before.StreamBytes
	return figures{bytes: float64(bytes) / float64(n), cpu: (c.cpuTime() - cpu) / time.Duration(n), alarms: c.alarms.Load() + int64(after.Dropped.Inbox)}
}

func (c *cluster) cpuTime() time.Duration {
	var u syscall.Rusage
	c.must(syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// summary adds the times and the misses to f. arrivals has, for each event or query, when each member has got it or
// its answer has come, in that order. The first one is the sender itself.
func summary(f figures, arrivals [][]time.Duration, members int) figures {
	var each, last []time.Duration
	for _, times := range arrivals {
		f.missed += members - max(1, len(times))
		times = append(times, slices.Repeat([]time.Duration{never}, members-len(times))...)
		each, last = append(each, times[1:]...), append(last, times[members-1])
	}
	slices.Sort(each)
	slices.Sort(last)
	f.all, f.most, f.total = last[(len(last)-1)/2], each[len(each)*99/100], len(each)
	return f
}

// payload returns 16 bytes, which begin with i.
func payload(i int) []byte {
	return fmt.Appendf(binary.BigEndian.AppendUint32(nil, uint32(i)), "%012x", rand.Uint64()>>16)
}

// measureEvents counts an event as missed if gossip has not brought it within 5 s. An event that the
// sender refuses is missed by all others.
func measureEvents(c *cluster, l load, kinds ...*kind) figures {
	return c.timeEvents(l, spread, kinds, func(int, *member) {})
}

// measureOutage is measureEvents with 2 s in which all packets are lost. Events have 20 s to arrive.
func measureOutage(c *cluster, l load, kinds ...*kind) figures {
	return c.timeEvents(l, 4*spread, kinds, func(i int, _ *member) {
		if i == l.count/4 {
			c.network.SetFaults(lan(1))
			time.AfterFunc(2*time.Second, func() { c.network.SetFaults(lan(l.loss)) })
		}
	})
}

// prelude runs just before a member sends event or query number i.
type prelude func(i int, from *member)

// timeEvents calls before for each event, and gives the event that long to arrive.
func (c *cluster) timeEvents(l load, limit time.Duration, kinds []*kind, before prelude) figures {
	var mu sync.Mutex
	sent, arrivals := make([]time.Time, l.count), make([][]time.Duration, l.count)
	c.onEvent = func(payload []byte, byGossip bool) { // a push/pull does not carry the flag Coalesce
		mu.Lock()
		defer mu.Unlock()
		i := binary.BigEndian.Uint32(payload)
		if took := time.Since(sent[i]); byGossip && took <= limit {
			arrivals[i] = append(arrivals[i], took)
		}
	}
	cost := c.apply(kinds, l, limit, func(i int, from *member) {
		before(i, from)
		sent[i] = time.Now()
		if err := from.UserEvent("deploy", payload(i), true); !errors.Is(err, serf.ErrBacklog) {
			c.must(err)
		}
	})
	mu.Lock()
	defer mu.Unlock()
	return summary(cost, arrivals, l.members)
}

// measureQueries counts an answer as missed if it has not come within the default timeout.
func measureQueries(c *cluster, l load, kinds ...*kind) figures {
	return c.timeQueries(l, kinds, func(int, *member) {})
}

// timeQueries calls before for each query.
func (c *cluster) timeQueries(l load, kinds []*kind, before prelude) figures {
	var queries sync.WaitGroup
	arrivals := make([][]time.Duration, l.count)
	cost := c.apply(kinds, l, 2*spread, func(i int, from *member) {
		before(i, from)
		queries.Go(func() {
			r, err := from.ask("load", payload(i), params{})
			if err != nil {
				c.t.Error(err)
			}
			for _, a := range r.answers {
				arrivals[i] = append(arrivals[i], a.Took)
			}
		})
	})
	queries.Wait()
	return summary(cost, arrivals, l.members)
}

// apart lets the gossip of one message end before the next is sent.
const apart = 2030 * time.Millisecond

func TestFiguresSingleEvents(t *testing.T) {
	compare(t, "one event", sized(load{10, 10, apart, 0}, load{100, 10, apart, 0}), measureEvents)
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
	compare(t, "20 events a second", sized(load{9, 600, pause, 0}, load{100, 1200, pause, 0}), measureEvents)
}

// A mixed cluster must miss no more than one of Serf alone, and its members must not be flooded.
func TestFigures1000EventsASecond(t *testing.T) {
	const mostBytes = 284 // what rounds of gossip alone take for this load, with a GossipInterval of 10 ms
	l := sized(load{6, 500, time.Millisecond, 0}, load{100, 5000, time.Millisecond, 0})
	fmt.Fprintln(t.Output(), header)
	var them figures
	for _, l.loss = range []float64{0, 0.05} {
		us := measure(t, measureEvents, l, ours)
		them = measure(t, measureEvents, l, theirs)
		printRow(t, "1,000 events a second", l, us, them)
		what := l.label("1,000 events a second")
		target.AtMost(t, what+", missed", 0, us.missed)
		target.AtMost(t, what+", false alarms", 0, us.alarms)
		if *full {
			target.AtMost(t, what+", 99th percentile", time.Second, us.most)
		}
		if *full && us.bytes >= mostBytes {
			target.Missed(t, what+", bytes", fmt.Sprint("less than ", mostBytes), math.Round(us.bytes))
		}
	}
	mixed := measure(t, measureEvents, l, ours, theirs)
	printRow(t, "the same, half of ours replaced by Serf", l, mixed, them)
	target.AtMost(t, "half replaced by Serf, false alarms", 0, mixed.alarms)
	if *full {
		target.AtMost(t, "half replaced by Serf, missed", them.missed, mixed.missed)
	}
}

func TestFiguresOutageInAFlood(t *testing.T) {
	if !*full {
		t.Skip("package serf has a small test of this")
	}
	l := load{100, 4000, time.Millisecond, 0}
	us := measure(t, measureOutage, l, ours)
	fmt.Fprintln(t.Output(), header)
	printRow(t, "1,000 events a second, 2 s outage", l, us, measure(t, measureOutage, l, theirs))
	target.AtMost(t, "2 s outage, missed", 0, us.missed)
}

// With loss, Serf misses 54 ± 7 answers in the ordinary run, and this library one.
func TestFiguresQueries(t *testing.T) {
	us := compare(t, "the answers to a query", sized(load{10, 30, apart, 0}, load{100, 10, apart, 0}), measureQueries)
	if *full {
		target.AtMost(t, "all answers to a query, 20 % loss", time.Second, us.all)
	}
}
