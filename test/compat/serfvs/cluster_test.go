package serfvs

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

const (
	// spread is the time that gossip gets to reach all members.
	spread = 5 * time.Second

	// patience has room for the detection of a failure and for several push/pulls.
	patience = 3 * time.Minute
)

func lan(loss float64) memberlisttest.Faults {
	return memberlisttest.Faults{Latency: time.Millisecond, Jitter: time.Millisecond, Loss: loss}
}

type cluster struct {
	t         *testing.T
	network   *memberlisttest.Network
	members   []*member
	done      chan struct{}
	troubled  atomic.Bool // warnings and errors in the log are expected
	mayRefute atomic.Bool // one warning about a refuted dead message is expected
	reminders atomic.Int64
	alarms    atomic.Int64 // log lines about a failed member, or about a message that a flooded member has dropped

	// These are set before the first member starts.
	measuring bool // members take no notes
	onEvent   func(payload []byte, coalesce bool)
}

// run gives scenario an empty cluster in virtual time.
func run(t *testing.T, scenario func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, done: make(chan struct{})}
		c.network = memberlisttest.New(memberlisttest.Options{Seed: rand.Uint64(), Faults: lan(0), Tap: c.tap})
		defer c.close()
		scenario(c)
	})
}

// bothWays runs scenario twice, with the kinds in either role.
func bothWays(t *testing.T, scenario func(c *cluster, actor, other *kind)) {
	for _, k := range [][2]*kind{{theirs, ours}, {ours, theirs}} {
		t.Run("by "+k[0].name, func(t *testing.T) { run(t, func(c *cluster) { scenario(c, k[0], k[1]) }) })
	}
}

// tap counts reminders. They are the only user messages (8) with a query (4) that have no checksum.
func (c *cluster) tap(_, _ string, packet []byte) {
	if bytes.HasPrefix(packet, []byte{8, 4}) {
		c.reminders.Add(1)
	}
}

func (c *cluster) close() {
	c.troubled.Store(true)
	for _, m := range c.members {
		m.Shutdown()
	}
	c.network.Close()
	time.Sleep(time.Minute) // some goroutines of the incumbent end only with their timers
	close(c.done)
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) start(k *kind, name string, s settings) *member {
	c.t.Helper()
	m := &member{c: c, name: name, transport: c.network.Transport(name), notes: map[string]int{}}
	var err error
	m.library, err = k.start(m, s)
	c.must(err)
	c.members = append(c.members, m)
	return m
}

func (c *cluster) join(m, seed *member, ignoreOld bool) {
	c.t.Helper()
	_, err := m.Join([]string{seed.transport.Addr()}, ignoreOld)
	c.must(err)
}

// form starts n members, whose kinds take turns. It returns when all know each other and the gossip
// has ended.
func (c *cluster) form(n int, s settings, kinds ...*kind) []*member {
	c.t.Helper()
	for i := range n {
		k := kinds[i%len(kinds)]
		if m := c.start(k, fmt.Sprintf("%s-%03d", k.name, i), s); i > 0 {
			c.join(m, c.members[0], false)
		}
		time.Sleep(rand.N(50 * time.Millisecond)) // so that the members do not tick together
	}
	time.Sleep(spread)
	for _, m := range c.members {
		if len(m.view()) < n { // gossip has missed a join
			c.join(m, c.members[0], false)
		}
	}
	c.await("all members", func(m *member) bool { return len(m.view()) == n && m.Stats()["intent_queue"] == "0" })
	time.Sleep(spread)
	return c.running()
}

func (c *cluster) running() []*member {
	return slices.DeleteFunc(slices.Clone(c.members), (*member).stopped)
}

func (c *cluster) crash(m *member) {
	c.troubled.Store(true)
	c.must(m.Shutdown())
}

// await waits until ok holds for each running member.
func (c *cluster) await(what string, ok func(*member) bool) {
	c.t.Helper()
	deadline := time.Now().Add(patience)
	for _, m := range c.running() {
		for !ok(m) {
			if time.Now().After(deadline) {
				c.t.Fatalf("%s does not see %s: %v", m.name, what, m.view())
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
	synctest.Wait()
}

// erased is the status of a member that is not listed.
const erased = ""

func (c *cluster) awaitStatus(of *member, status string) {
	c.t.Helper()
	c.await(fmt.Sprintf("%s as %q", of.name, status), func(m *member) bool { return m.view()[of.name].status == status })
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

// expectReplies sends a query. Exactly the members in want must get it, ack it and answer it, each once.
func (c *cluster) expectReplies(asker *member, name string, p params, want ...*member) {
	c.t.Helper()
	p.RequestAck = true
	r, err := asker.ask(name, []byte("hello "), p)
	c.must(err)
	var names, answered []string
	for _, m := range c.running() {
		if slices.Contains(want, m) {
			names = append(names, m.name)
			c.expect("query "+name, 1, m)
		} else {
			c.expect("query "+name, 0, m)
		}
	}
	for _, a := range r.answers {
		answered = append(answered, a.From)
		if string(a.Payload) != "hello "+a.From {
			c.t.Errorf("query %s: %s answers %q", name, a.From, a.Payload)
		}
	}
	slices.Sort(names)
	slices.Sort(answered)
	slices.Sort(r.acks)
	if !slices.Equal(answered, names) || !slices.Equal(r.acks, names) {
		c.t.Errorf("query %s: answers of %v and acks of %v, want %v", name, answered, r.acks, names)
	}
}
