package detect

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

const (
	probeInterval = time.Second // of DefaultLANConfig, in both libraries
	latency       = time.Millisecond
)

// cluster is a cluster of real Memberlists in a synctest bubble.
type cluster struct {
	t       *testing.T
	sys     *system
	seed    uint64
	rng     *rand.Rand // of the scenario; used by its goroutine only
	network *memberlisttest.Network
	nodes   []*node
	byName  map[string]*node

	mu      sync.Mutex // held for moments; nothing waits while holding it
	wrong   int        // views of running nodes that are not true, see node.sees
	settled time.Time  // when wrong fell to zero last
	onEvent func(e event)
	onMeta  func(at, about *node, meta []byte)
	traffic func(n *node) traffic
}

// node is a member's name, and the process that runs under it.
type node struct {
	i    int
	name string
	m    member
	life int // processes so far
	addr string
	link *memberlisttest.Transport
	meta int
	// cluster.mu guards what follows.
	up   bool
	sees map[*node]bool // the members that it lists, with itself
}

// event is a join or a leave that the running node at reports about another node.
type event struct {
	at, about *node
	join      bool
}

type options struct {
	sys   *system
	nodes int
	seed  uint64

	noStreams bool // Config.DisableTcpPings
}

// run calls f with a cluster whose members do not run yet.
func run(t *testing.T, o options, f func(c *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{
			t: t, sys: o.sys, seed: o.seed, rng: rand.New(rand.NewPCG(o.seed, uint64(o.nodes))),
			byName: map[string]*node{},
			network: memberlisttest.New(memberlisttest.Options{
				Seed: o.seed, Faults: memberlisttest.Faults{Latency: latency},
			}),
		}
		c.traffic = func(*node) traffic { return traffic{noStreams: o.noStreams} }
		for range o.nodes {
			c.add()
		}
		f(c)
		c.close()
	})
}

func (c *cluster) add() *node {
	n := &node{i: len(c.nodes), name: "n" + strconv.Itoa(len(c.nodes)), sees: map[*node]bool{}}
	c.nodes = append(c.nodes, n)
	c.byName[n.name] = n
	return n
}

// start runs a process under n's name, at its last address or a new one.
func (c *cluster) start(n *node, moved bool) {
	var t *memberlisttest.Transport
	if moved {
		var err error
		t, err = c.network.TransportAt(n.name, netip.AddrPort{})
		if err != nil {
			c.t.Fatal(err)
		}
	} else {
		t = c.network.Transport(n.name)
	}
	n.addr, n.link = t.Addr(), t
	c.mu.Lock()
	n.life++
	life := n.life
	c.setUp(n, true)
	c.mu.Unlock()
	h := hooks{
		joined:  func(name string) { c.heard(n, life, name, true) },
		left:    func(name string) { c.heard(n, life, name, false) },
		updated: func(name string, meta []byte) { c.heardMeta(n, life, name, meta) },
		meta:    func() []byte { return fmt.Appendf(nil, "%d", n.meta) },
	}
	h.traffic = c.traffic(n)
	m, err := c.sys.create(n.name, t, h)
	if err != nil {
		c.t.Fatal(err)
	}
	n.m = m
}

// setUp records whether n runs, and corrects the count of wrong views. c.mu is held.
func (c *cluster) setUp(n *node, up bool) {
	if n.up == up {
		return
	}
	for _, o := range c.nodes {
		if !o.up || o == n {
			continue
		}
		// The view that o has of n becomes right or wrong.
		if o.sees[n] == up {
			c.wrong--
		} else {
			c.wrong++
		}
	}
	if !up {
		for _, o := range c.nodes {
			if o != n && o.up != n.sees[o] {
				c.wrong--
			}
		}
	}
	n.up = up
	if up {
		clear(n.sees)
		for _, o := range c.nodes {
			if o != n && o.up {
				c.wrong++
			}
		}
	}
	c.check()
}

// check notes when all views became true. c.mu is held.
func (c *cluster) check() {
	if c.wrong == 0 {
		c.settled = time.Now()
	}
}

// heard records a join or leave event.
func (c *cluster) heard(at *node, life int, name string, join bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	about := c.byName[name]
	if !at.up || at.life != life || about == nil || at.sees[about] == join {
		return
	}
	at.sees[about] = join
	if about != at {
		if join == about.up {
			c.wrong--
			c.check()
		} else {
			c.wrong++
		}
	}
	if c.onEvent != nil {
		c.onEvent(event{at, about, join})
	}
}

func (c *cluster) heardMeta(at *node, life int, name string, meta []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if about := c.byName[name]; c.onMeta != nil && about != nil && at.up && at.life == life {
		c.onMeta(at, about, meta)
	}
}

// watch makes f receive all further events.
func (c *cluster) watch(f func(event)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onEvent = f
}

// startAll starts each member at a random moment of a probe interval, and lets it join the first
// member. It returns some seconds after all members know each other.
func (c *cluster) startAll() {
	first := c.nodes[0]
	c.start(first, false)
	wait := make([]time.Duration, len(c.nodes))
	for i := range wait {
		wait[i] = time.Duration(c.rng.Int64N(int64(probeInterval)))
	}
	var all sync.WaitGroup
	for _, n := range c.nodes[1:] {
		all.Go(func() {
			time.Sleep(wait[n.i])
			c.start(n, false)
			c.join(n, first)
		})
	}
	all.Wait()
	if !c.until(10*time.Minute, c.agreed) {
		c.t.Fatalf("%s, seed %d: the cluster does not come together", c.sys.name, c.seed)
	}
	time.Sleep(5*time.Second + time.Duration(c.rng.Int64N(int64(probeInterval))))
}

func (c *cluster) join(n, via *node) {
	for range 5 {
		if _, err := n.m.Join([]string{via.addr}); err == nil {
			return
		}
	}
}

func (c *cluster) agreed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.wrong == 0
}

func (c *cluster) wrongViews() (wrong, of int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	up := 0
	for _, n := range c.nodes {
		if n.up {
			up++
		}
	}
	return c.wrong, up * (up - 1)
}

// disagreement names the first few views that are wrong.
func (c *cluster) disagreement() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var b strings.Builder
	for _, n := range c.nodes {
		for _, o := range c.nodes {
			if n.up && n != o && n.sees[o] != o.up {
				if b.Len() > 500 {
					return b.String() + " ..."
				}
				fmt.Fprintf(&b, " %s sees %s: %v;", n.name, o.name, n.sees[o])
			}
		}
	}
	return b.String()
}

// until waits until done is true, and reports whether that happened within limit.
func (c *cluster) until(limit time.Duration, done func() bool) bool {
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if done() {
			return true
		}
	}
	return done()
}

// untilAgreed returns how long after start all views have become true, if they stay so for a second.
// It returns never when the limit has passed.
func (c *cluster) untilAgreed(start time.Time, limit time.Duration) time.Duration {
	for time.Since(start) < limit {
		time.Sleep(100 * time.Millisecond)
		c.mu.Lock()
		wrong, settled := c.wrong, c.settled
		c.mu.Unlock()
		if wrong == 0 && time.Since(settled) >= time.Second {
			return max(0, settled.Sub(start))
		}
	}
	return never
}

// crash ends a process, and lets none of its last packets out.
func (c *cluster) crash(n *node) {
	c.mu.Lock()
	c.setUp(n, false)
	c.mu.Unlock()
	c.network.Cut(n.name, memberlisttest.Any)
	c.network.Cut(memberlisttest.Any, n.name)
	n.m.Shutdown()
	c.network.Mend(n.name, memberlisttest.Any)
	c.network.Mend(memberlisttest.Any, n.name)
}

// close ends everything that runs.
func (c *cluster) close() {
	c.mu.Lock()
	c.onEvent, c.onMeta = nil, nil
	c.mu.Unlock()
	c.network.Close()
	for _, n := range c.nodes {
		if n.up {
			n.m.Shutdown()
		}
	}
	// v0.7.0 has goroutines that outlive its Shutdown by some timeouts.
	time.Sleep(time.Hour)
}

// load is what all members sent.
type load struct{ packets, bytes, streamBytes float64 }

// load returns a function that reports the mean traffic of one node in one second, from this call on.
func (c *cluster) load(nodes int) func() load {
	before, start := c.network.Stats(), time.Now()
	return func() load {
		s := c.network.Stats()
		per := 1 / (float64(nodes) * time.Since(start).Seconds())
		return load{
			packets:     per * float64(s.Sent-before.Sent),
			bytes:       per * float64(s.SentBytes-before.SentBytes),
			streamBytes: per * float64(s.StreamBytes-before.StreamBytes),
		}
	}
}

// measure adds the load of the next window to ls. The window is fixed, because a library that takes longer
// would otherwise add idle time to its average. The caller must call wait before the cluster ends.
func (c *cluster) measure(ls *loads, window time.Duration) (wait func()) {
	load, done := c.load(len(c.nodes)), make(chan struct{})
	time.AfterFunc(window, func() {
		*ls = append(*ls, load())
		close(done)
	})
	return func() { <-done }
}
