package older

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

const (
	// size is the number of members. A round of gossip goes to three others.
	size = 4

	// spread is the time that gossip gets to reach all members.
	spread = 5 * time.Second

	// patience has room for the detection of a failure and for several push/pulls.
	patience = 3 * time.Minute
)

var lan = memberlisttest.Faults{Latency: time.Millisecond, Jitter: time.Millisecond}

// protection is what all members of a cluster must agree on.
type protection struct {
	key   []byte
	label string
}

var protections = map[string]protection{
	"plain":     {},
	"encrypted": {key: []byte("0123456789abcdef")},
	"labelled":  {key: []byte("0123456789abcdef"), label: "blue"},
}

type cluster struct {
	protection
	t        *testing.T
	network  *memberlisttest.Network
	running  []*member
	done     chan struct{}
	troubled atomic.Bool // warnings and errors in the log are expected
}

// run gives scenario an empty cluster in virtual time, as a subtest.
func run(t *testing.T, name string, p protection, scenario func(*cluster)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := &cluster{protection: p, t: t, done: make(chan struct{})}
			c.network = memberlisttest.New(memberlisttest.Options{Seed: rand.Uint64(), Faults: lan})
			defer c.close()
			scenario(c)
		})
	})
}

// bothWays runs scenario with each protection, and with a and b in either role.
func bothWays(t *testing.T, a, b *kind, scenario func(c *cluster, actor, other *kind)) {
	for name, p := range protections {
		run(t, a.name+"/"+name, p, func(c *cluster) { scenario(c, a, b) })
		run(t, b.name+"/"+name, p, func(c *cluster) { scenario(c, b, a) })
	}
}

func bothLayers(t *testing.T, scenario func(c *cluster, actor, other *kind)) {
	bothWays(t, oldListKind, ourListKind, scenario)
	bothWays(t, oldSerfKind, ourSerfKind, scenario)
}

func (c *cluster) close() {
	for len(c.running) > 0 {
		c.stop(c.running[0])
	}
	c.network.Close()
	time.Sleep(time.Minute) // some goroutines of the originals end only with their timers
	close(c.done)
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// start starts a member, whose role is the name of its kind.
func (c *cluster) start(k *kind, name string) *member {
	c.t.Helper()
	m := &member{c: c, name: name, role: k.name, transport: c.network.Transport(name), notes: map[string]int{}}
	var err error
	m.library, err = k.start(m)
	c.must(err)
	c.running = append(c.running, m)
	return m
}

// add starts a member, which joins the oldest one.
func (c *cluster) add(k *kind, name string) *member {
	c.t.Helper()
	m := c.start(k, name)
	if seed := c.running[0]; seed != m {
		c.must(m.join(seed.transport.Addr()))
	}
	return m
}

// form starts a cluster, in which the kinds take turns.
func (c *cluster) form(kinds ...*kind) []*member {
	c.t.Helper()
	for i := range size {
		c.add(kinds[i%len(kinds)], fmt.Sprint("m", i))
		time.Sleep(rand.N(50 * time.Millisecond)) // so that the members do not tick together
	}
	c.awaitLists()
	time.Sleep(spread)
	return slices.Clone(c.running)
}

// stop is a crash, unless m has left.
func (c *cluster) stop(m *member) {
	c.t.Helper()
	c.troubled.Store(true)
	c.running = slices.DeleteFunc(c.running, func(r *member) bool { return r == m })
	c.must(m.Shutdown())
}

func (c *cluster) leave(m *member) {
	c.t.Helper()
	c.troubled.Store(true)
	c.must(m.Leave())
	c.stop(m)
}

// awaitLists waits until each member lists exactly the running ones as alive, with their present roles.
func (c *cluster) awaitLists() {
	c.t.Helper()
	c.awaitListsWithin(patience)
}

func (c *cluster) awaitListsWithin(limit time.Duration) {
	c.t.Helper()
	want := map[string]string{}
	for _, m := range c.running {
		want[m.name] = m.currentRole()
	}
	deadline := time.Now().Add(limit)
	for {
		synctest.Wait()
		i := slices.IndexFunc(c.running, func(m *member) bool { return !maps.Equal(m.alive(), want) })
		if i < 0 {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("after %v, %s lists %v, want %v", limit, c.running[i].name, c.running[i].alive(), want)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// expect checks how often each of these members has noted something.
func (c *cluster) expect(what string, want int, members ...*member) {
	c.t.Helper()
	for _, m := range members {
		if got := m.count(what); got != want {
			c.t.Errorf("%s has %q %d times, want %d", m.name, what, got, want)
		}
	}
}
