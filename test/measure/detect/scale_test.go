package detect

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// TestScale takes one cluster of each library through the scenarios of internal/sim/scale_test.go.
func TestScale(t *testing.T) {
	n := sized(40, 500)
	var us, them figures
	run(t, options{sys: wired, nodes: n, seed: 1}, func(c *cluster) { us = scenarios(c) })
	run(t, options{sys: incumbent, nodes: n, seed: 1}, func(c *cluster) { them = scenarios(c) })
	head(t, fmt.Sprint(n, " members"), current.name, incumbent.name)
	for i, f := range us {
		row(t, f.what, f, them[i])
		if f.value > f.target {
			t.Errorf("%s: the target is %v", f.what, f.target)
		}
	}
}

// figure is one result of a scenario.
type figure struct {
	what   string
	value  float64
	target float64 // the most for this library
}

func (f figure) String() string {
	switch {
	case f.value == never.Seconds():
		return "never"
	case f.value >= 1000:
		return fmt.Sprintf("%.0f", f.value)
	}
	return fmt.Sprintf("%.3g", f.value)
}

type figures []figure

func (fs *figures) add(what string, value, target float64) {
	*fs = append(*fs, figure{what, value, target})
}

// scenarios begins with a cluster whose members do not run yet.
func scenarios(c *cluster) (fs figures) {
	const limit = 5 * time.Minute
	startTime, rest := time.Duration(sized(2, 60))*time.Second, time.Duration(sized(8, 20))*time.Second
	n, deaths := len(c.nodes), 0
	c.watch(func(e event) {
		if !e.join && e.about.up && e.about.life == 1 {
			deaths++
		}
	})
	order := c.rng.Perm(n)
	next := func() *node {
		x := c.nodes[order[0]]
		order = order[1:]
		return x
	}

	last := massStart(c, startTime)
	took := c.untilAgreed(last, limit)
	fs.add(fmt.Sprintf("all start within %v s: converged after the last start, s", startTime.Seconds()), took.Seconds(), 5)
	busiest := uint64(0)
	for _, seed := range c.nodes[:massSeeds] {
		s := c.network.StatsFrom(seed.name)
		busiest = max(busiest, s.SentBytes+s.StreamBytes)
	}
	fs.add("the busiest of three seeds sends, MB", float64(busiest)/1e6, 5)
	time.Sleep(rest)

	sent := c.load(n)
	time.Sleep(time.Duration(sized(10, 150)) * time.Second) // 500 members have one push/pull each in 150 s
	idle := sent()
	fs.add("idle: packets, bytes a second", idle.bytes, 130)
	fs.add("idle: streams, bytes a second", idle.streamBytes, 10)

	took, _, _ = spread(c, []*node{next()}, limit)
	fs.add("one update known to all, s", took.Seconds(), 0.4)

	c.mu.Lock()
	newcomer := c.add()
	c.mu.Unlock()
	began := time.Now()
	c.start(newcomer, false)
	c.join(newcomer, next())
	took = c.untilAgreed(began, limit)
	fs.add("one join known to all, s", took.Seconds(), 0.4)
	time.Sleep(rest)

	began = time.Now()
	c.crash(newcomer)
	c.network.Cut(memberlisttest.Any, newcomer.name)
	took = c.untilAgreed(began, limit)
	fs.add("one silent host known to all, s", took.Seconds(), 15)
	time.Sleep(2 * rest)

	var victims []*node
	for range max(1, n/100) {
		victims = append(victims, next())
	}
	sent = c.load(n)
	for _, x := range victims {
		x.link.Shutdown()
		c.crash(x)
	}
	time.Sleep(5 * time.Second)
	tracked := follow(c, n)
	var joins sync.WaitGroup
	for _, x := range victims {
		tracked.expect(x)
		c.start(x, false)
		via := next()
		joins.Go(func() { c.join(x, via) })
	}
	c.until(limit, func() bool { return tracked.unfinished() == 0 })
	took = tracked.quantile(1)
	fs.add("1 % are killed, and back after 5 s with new metadata: converged after, s", took.Seconds(), 1)
	l := sent()
	fs.add("from the kill until then, KB a second", (l.bytes+l.streamBytes)/1000, 12)
	joins.Wait()
	time.Sleep(rest)

	tracked, sent = follow(c, n), c.load(n)
	var updates sync.WaitGroup
	for _, i := range c.rng.Perm(n) {
		tracked.expect(c.nodes[i])
		updates.Go(func() { c.nodes[i].m.UpdateNode(time.Minute) })
		time.Sleep(10 * time.Millisecond)
	}
	l = sent()
	c.until(10*time.Second, func() bool { return tracked.unfinished() == 0 })
	took = tracked.quantile(0.5)
	fs.add("100 changes a second, one of each member: all know one after, s (median)", took.Seconds(), 2)
	fs.add("of these, not known to all 10 s after the last, %", 100*float64(tracked.unfinished())/float64(n), 0)
	fs.add("meanwhile, KB a second", (l.bytes+l.streamBytes)/1000, 100)
	fs.add("meanwhile, packets a second", l.packets, 400)
	updates.Wait()

	c.watch(nil)
	fs.add("living members declared dead in all this", float64(deaths), 0)
	return fs
}

const massSeeds = 3

// massStart starts the seeds, and then the other members at random moments within d. Each joins a random
// seed. It returns when all have joined, with the time of the last start.
func massStart(c *cluster, d time.Duration) (last time.Time) {
	for i, seed := range c.nodes[:massSeeds] {
		c.start(seed, false)
		if i > 0 {
			c.join(seed, c.nodes[0])
		}
	}
	var all sync.WaitGroup
	began, longest := time.Now(), time.Duration(0)
	for _, n := range c.nodes[massSeeds:] {
		wait, seed := time.Duration(c.rng.Int64N(int64(d))), c.nodes[c.rng.IntN(massSeeds)]
		longest = max(longest, wait)
		all.Go(func() {
			time.Sleep(wait)
			c.start(n, false)
			c.join(n, seed)
		})
	}
	all.Wait()
	return began.Add(longest)
}

// changes follows new metadata of several members until all members know it. cluster.mu guards it.
type changes struct {
	c    *cluster
	of   map[*node]*change
	took []time.Duration // of the changes that all members know
}

type change struct {
	meta  string
	began time.Time
	known map[*node]bool
}

// follow begins to follow changes, and stops following those of the previous call. members is the
// number of running members.
func follow(c *cluster, members int) *changes {
	cs := &changes{c: c, of: map[*node]*change{}}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onMeta = func(at, about *node, meta []byte) {
		if ch := cs.of[about]; ch != nil && at != about && string(meta) == ch.meta && !ch.known[at] {
			ch.known[at] = true
			if len(ch.known) == members-1 {
				cs.took = append(cs.took, time.Since(ch.began))
			}
		}
	}
	return cs
}

// expect gives n new metadata, which its next start or UpdateNode announces.
func (cs *changes) expect(n *node) {
	cs.c.mu.Lock()
	defer cs.c.mu.Unlock()
	n.meta++
	cs.of[n] = &change{strconv.Itoa(n.meta), time.Now(), map[*node]bool{}}
}

func (cs *changes) unfinished() int {
	cs.c.mu.Lock()
	defer cs.c.mu.Unlock()
	return len(cs.of) - len(cs.took)
}

// quantile returns the time within which all members knew the share q of the changes, or never.
func (cs *changes) quantile(q float64) time.Duration {
	cs.c.mu.Lock()
	defer cs.c.mu.Unlock()
	slices.Sort(cs.took)
	if i := min(len(cs.of)-1, int(q*float64(len(cs.of)))); i < len(cs.took) {
		return cs.took[i]
	}
	return never
}
