package clustertest

import (
	"fmt"
	"log"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestMain(m *testing.M) { testkit.RunWithoutLeaks(m) }

type faults = memberlisttest.Faults

// cluster is a network with the members on it. It lives in a synctest bubble.
type cluster struct {
	t       *testing.T
	network *memberlisttest.Network
	edit    func(*memberlist.Config) // changes each member's configuration; may be nil
	members []*member                // the running members, in the order of their start
}

// member is one node of a cluster with everything that it was told.
type member struct {
	*memberlist.Memberlist
	name      string
	transport *memberlisttest.Transport
	events    *memberlisttest.Events
	user      *userData
}

const (
	// gossipTime is enough for gossip to end. A member sends each update roughly a dozen
	// times, up to three times per 200 ms, and updates reach everybody in a few hops.
	gossipTime = 5 * time.Second

	// repairTime is enough for a push/pull of every member. The interval of 30 s doubles
	// beyond 32 members.
	repairTime = 70 * time.Second

	// suspectTime is enough for a member that crashed to become a suspect. All members
	// together probe it once per ProbeInterval of 1 s, and a probe takes up to 1 s.
	suspectTime = 4 * time.Second

	// step is how often until checks its condition.
	step = 50 * time.Millisecond
)

// newCluster makes a cluster without members.
func newCluster(t *testing.T, seed uint64, edit func(*memberlist.Config)) *cluster {
	c := &cluster{t: t, edit: edit, network: memberlisttest.New(memberlisttest.Options{
		Seed:   seed,
		Faults: faults{Latency: time.Millisecond, Jitter: time.Millisecond},
	})}
	t.Cleanup(func() { c.network.Close() })
	return c
}

// inCluster runs f in a bubble with n members that know each other.
func inCluster(t *testing.T, n int, edit func(*memberlist.Config), f func(t *testing.T, c *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, uint64(n), edit)
		for i := range n {
			c.start(memberName(i), c.network.Transport(memberName(i)))
		}
		// Gossip carries n·n updates here, one about each member to each member. A
		// few may miss their addressee, although each is sent more than ten times.
		const strays = 4
		c.settle(gossipTime)
		missing := 0
		for _, m := range c.members {
			missing += n - m.NumMembers()
		}
		if missing > strays {
			t.Errorf("%v after the last join, members miss %d others in all", gossipTime, missing)
		}
		c.untilAllSee(repairTime, n)
		f(t, c)
	})
}

// clusterSizes differ in kind: with 3 members no other member can confirm a suspicion, with 16 some
// can and the suspicion lasts longer, and with 64 gossip needs several hops.
var clusterSizes = testkit.Size([]int{3, 16, 64}, []int{3, 16})

// eachSize runs f with a cluster of each size.
func eachSize(t *testing.T, sizes []int, f func(t *testing.T, c *cluster)) {
	for _, n := range sizes {
		t.Run(fmt.Sprintf("%d members", n), func(t *testing.T) { inCluster(t, n, nil, f) })
	}
}

func memberName(i int) string { return fmt.Sprintf("m%02d", i) }

// create starts a member that knows no other. It is shut down when the test ends.
func (c *cluster) create(name string, transport *memberlisttest.Transport) *member {
	c.t.Helper()
	m := &member{name: name, transport: transport, events: new(memberlisttest.Events), user: new(userData)}
	conf := memberlist.DefaultLANConfig()
	conf.Name = name
	conf.Transport = transport
	conf.Events = m.events
	conf.Delegate = m.user
	conf.Logger = log.New(c.t.Output(), name+" ", log.Ltime|log.Lmicroseconds)
	if c.edit != nil {
		c.edit(conf)
	}
	created, err := memberlist.Create(conf)
	if err != nil {
		c.t.Fatal(err)
	}
	m.Memberlist = created
	c.t.Cleanup(func() { created.Shutdown() })
	c.members = append(c.members, m)
	return m
}

// start starts a member that joins the first one.
func (c *cluster) start(name string, transport *memberlisttest.Transport) *member {
	c.t.Helper()
	m := c.create(name, transport)
	if _, err := m.Join([]string{c.members[0].LocalNode().Address()}); err != nil {
		c.t.Fatal(err)
	}
	return m
}

// remove takes a member out of c.members, so that checks leave it out. The member runs
// on.
func (c *cluster) remove(i int) *member {
	m := c.members[i]
	c.members = slices.Delete(c.members, i, i+1)
	return m
}

// crash ends a member without a leave message. The others do not even see its streams end.
func (c *cluster) crash(i int) *member {
	m := c.remove(i)
	c.network.Cut(m.name, memberlisttest.Any)
	c.network.Cut(memberlisttest.Any, m.name)
	m.Shutdown()
	return m
}

// settle lets virtual time pass.
func (c *cluster) settle(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// calm returns how long a test checks that nothing changes after updates have spread. The time is
// shorter for 64 members, because a minute of them takes a second of CPU time. It is always longer
// than the 30 s for which nodes remember dead and left members.
func (c *cluster) calm() time.Duration {
	if len(c.members) > 32 {
		return 40 * time.Second
	}
	return 2 * time.Minute
}

// until lets time pass until done returns true, and returns how long that took. The test
// fails at the limit.
func (c *cluster) until(limit time.Duration, what string, done func() bool) time.Duration {
	c.t.Helper()
	start := time.Now()
	for {
		synctest.Wait()
		if done() {
			return time.Since(start)
		}
		if time.Since(start) >= limit {
			c.t.Fatalf("after %v: not yet: %s", limit, what)
		}
		time.Sleep(step)
	}
}

// untilAllSee waits until every member lists n members.
func (c *cluster) untilAllSee(limit time.Duration, n int) time.Duration {
	c.t.Helper()
	return c.until(limit, fmt.Sprintf("every member lists %d", n), func() bool {
		return c.everyone(func(m *member) bool { return m.NumMembers() == n })
	})
}

// untilGone waits until no member lists the name.
func (c *cluster) untilGone(limit time.Duration, name string) {
	c.t.Helper()
	c.until(limit, "no member lists "+name, func() bool {
		return c.everyone(func(m *member) bool { return m.lookup(name) == nil })
	})
}

// spread requires that updates reach every member by gossip. In a cluster of eight or more
// gossip may miss one member, which then needs a push/pull.
func (c *cluster) spread(what string, knows func(m *member) bool) {
	c.t.Helper()
	ignorant := func() int {
		count := 0
		for _, m := range c.members {
			if !knows(m) {
				count++
			}
		}
		return count
	}
	c.until(gossipTime, what+" by gossip", func() bool { return ignorant() <= min(1, len(c.members)/8) })
	c.until(repairTime, what+" by push/pull", func() bool { return ignorant() == 0 })
}

// everyone reports whether ok returns true for every running member.
func (c *cluster) everyone(ok func(m *member) bool) bool {
	return !slices.ContainsFunc(c.members, func(m *member) bool { return !ok(m) })
}

// suspected reports whether any member suspects the name.
func (c *cluster) suspected(name string) bool {
	return slices.ContainsFunc(c.members, func(m *member) bool { return m.suspects(name) })
}

// all requires that every member lists n members, all alive.
func (c *cluster) all(n int) {
	c.t.Helper()
	for _, m := range c.members {
		alive := 0
		for _, node := range m.Members() {
			if node.State == memberlist.StateAlive {
				alive++
			}
		}
		if alive != n || m.NumMembers() != n {
			c.t.Errorf("%s sees %d members, %d of them alive, want %d", m.name, m.NumMembers(), alive, n)
		}
	}
}

// told checks the events about a name at every other member against want, such as "join fail join".
func (c *cluster) told(about, want string) {
	c.t.Helper()
	for _, m := range c.members {
		if m.name != about {
			m.told(c.t, about, want)
		}
	}
}

// quiet requires that no member was told that another failed or left.
func (c *cluster) quiet() {
	c.t.Helper()
	for _, m := range c.members {
		for _, e := range m.losses() {
			c.t.Errorf("%s was told %q", m.name, e)
		}
	}
}

// told checks the events of m about a name against want.
func (m *member) told(t *testing.T, about, want string) {
	t.Helper()
	var kinds []string
	for _, e := range m.events.About(about) {
		kind, _, _ := strings.Cut(e.String(), " ")
		kinds = append(kinds, kind)
	}
	if got := strings.Join(kinds, " "); got != want {
		t.Errorf("%s was told %q about %s, want %q", m.name, got, about, want)
	}
}

// losses returns the events that told m of a member that failed or left.
func (m *member) losses() []memberlisttest.Event {
	return slices.DeleteFunc(m.events.All(), func(e memberlisttest.Event) bool { return e.Event != memberlist.NodeLeave })
}

// lookup returns what m lists under a name, or nil.
func (m *member) lookup(name string) *memberlist.Node {
	for _, node := range m.Members() {
		if node.Name == name {
			return node
		}
	}
	return nil
}

func (m *member) suspects(name string) bool {
	node := m.lookup(name)
	return node != nil && node.State == memberlist.StateSuspect
}

// suspicionBounds returns the shortest and the longest suspicion among n members with the
// settings of DefaultLANConfig.
func suspicionBounds(n int) (shortest, longest time.Duration) {
	const mult, maxMult = 4, 6
	scale := max(1, math.Log10(float64(n)))
	shortest = mult * time.Duration(1000*scale) * time.Millisecond
	if n-2 < mult-2 { // too few others to confirm it
		return shortest, shortest
	}
	return shortest, maxMult * shortest
}

// userData is a Delegate with metadata.
type userData struct {
	memberlist.NopDelegate

	mu   sync.Mutex
	meta string
}

func (u *userData) setMeta(meta string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.meta = meta
}

func (u *userData) NodeMeta(int) []byte {
	u.mu.Lock()
	defer u.mu.Unlock()
	return []byte(u.meta)
}
