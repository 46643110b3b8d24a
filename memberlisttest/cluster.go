package memberlisttest

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

// leaveTimeout is how long [Cluster.Stop] lets Leave take.
const leaveTimeout = 5 * time.Second

// Cluster runs the members of a test on a [Network], and shuts them down when the test ends.
// M is what runs on each: a *memberlist.Memberlist from [NewCluster], or your type from [NewClusterOf].
//
// The methods fail the test instead of returning an error, so call them from its goroutine.
// Any goroutine may call Members, and Member for one that has started.
type Cluster[M any] struct {
	// Network has the faults, such as partitions and packet loss. It begins without any.
	Network *Network

	// Timeout is how long Wait waits. Zero means two minutes, and 20 ProbeIntervals for each member.
	Timeout time.Duration

	t      testing.TB
	log    testLog
	create func(*memberlist.Config) (M, error)
	listOf func(M) *memberlist.Memberlist

	mu        sync.Mutex
	processes []*process[M] // the last one of each name
}

// process is a member from one start to its end.
type process[M any] struct {
	name          string
	member        M
	list          *memberlist.Memberlist
	transport     *Transport
	probeInterval time.Duration
	released      bool
}

// NewCluster starts size members with the names "n1", "n2" and so on, and returns when all list each other.
// For other names, pass the size 0 and call [Cluster.Add].
//
// Each start of a member gets a new memberlist.DefaultLANConfig, with Name and Transport set, with the fast crash
// detection of real sockets, and with a log without DEBUG lines that goes to the test unless you choose another.
// configure, which may be nil, can change all but Name and Transport.
//
// Inside synctest.Test the cluster runs in virtual time; pass the inner t. Otherwise it runs in real time.
func NewCluster(t testing.TB, size int, configure func(*memberlist.Config)) *Cluster[*memberlist.Memberlist] {
	t.Helper()
	create := func(conf *memberlist.Config) (*memberlist.Memberlist, error) {
		if configure != nil {
			configure(conf)
		}
		return memberlist.Create(conf)
	}
	return startCluster(t, size, create, func(list *memberlist.Memberlist) *memberlist.Memberlist { return list })
}

// NewClusterOf is [NewCluster] for a type that creates its own Memberlist, such as your service,
// a *broadcast.Bus or a *serf.Serf. create starts one from the given Config, and need not join.
//
// If M has a method Shutdown or Close without parameters, the cluster calls one of them once, to end the
// member's goroutines: at Kill, at Stop, or at the end of the test. The method may return an error.
// If M has the method Leave() error, [Cluster.Stop] calls it in place of the Memberlist's.
func NewClusterOf[M interface{ Memberlist() *memberlist.Memberlist }](t testing.TB, size int, create func(*memberlist.Config) (M, error)) *Cluster[M] {
	t.Helper()
	if create == nil {
		t.Fatal("memberlisttest: create is nil")
	}
	return startCluster(t, size, create, M.Memberlist)
}

func startCluster[M any](t testing.TB, size int, create func(*memberlist.Config) (M, error), listOf func(M) *memberlist.Memberlist) *Cluster[M] {
	t.Helper()
	if size < 0 {
		t.Fatalf("memberlisttest: the size %d is negative", size)
	}
	c := &Cluster[M]{Network: New(Options{}), t: t, log: testLog{to: t.Output()}, create: create, listOf: listOf}
	t.Cleanup(c.close)
	for i := range size {
		c.Add(fmt.Sprint("n", i+1))
	}
	if size > 0 {
		c.Wait()
	}
	return c
}

// Member returns the member with this name, also if it has ended. After Restart it returns the new one.
func (c *Cluster[M]) Member(name string) M {
	c.t.Helper()
	return c.named(name).member
}

// Members returns the running members, in the order in which they were added.
// A member runs until Kill, Stop, or the Shutdown of its Memberlist.
func (c *Cluster[M]) Members() []M {
	var members []M
	for _, p := range c.running() {
		members = append(members, p.member)
	}
	return members
}

// Add starts a member with a new name, and lets it join a running one. During a fault the join can
// take until its timeouts, and the member then keeps trying.
// Like Kill, Stop and Restart, Add does not wait for the others to notice.
func (c *Cluster[M]) Add(name string) M {
	c.t.Helper()
	switch {
	case name == "", name == Any, strings.Contains(name, "/"): // a slash would end the name in a seed
		c.t.Fatalf("memberlisttest: a member cannot have the name %q", name)
	case slices.Contains(namesOf(c.all()), name):
		c.t.Fatalf("memberlisttest: there is a member %q already; Restart starts it again", name)
	}
	return c.start(name)
}

// Kill ends a member as kill -9 does: its connections close, and it sends nothing more.
// Only then is its own Shutdown or Close called, so files that these write are still written.
// For a host that loses power, cut it off with [Network.Partition] first.
func (c *Cluster[M]) Kill(name string) {
	c.t.Helper()
	p := c.named(name)
	p.transport.Shutdown()
	c.release(p)
}

// Stop ends a member gracefully: it leaves the cluster, and shuts down.
func (c *Cluster[M]) Stop(name string) {
	c.t.Helper()
	p := c.named(name)
	if p.transport.isOpen() {
		c.logError(p, "leave", p.leave())
	}
	c.release(p)
}

// Restart starts a member again, with the same name and address. If it still runs, Restart calls Stop first.
func (c *Cluster[M]) Restart(name string) M {
	c.t.Helper()
	c.Stop(name)
	return c.start(name)
}

func (c *Cluster[M]) start(name string) M {
	c.t.Helper()
	p := &process[M]{name: name, transport: c.Network.Transport(name)}
	conf := memberlist.DefaultLANConfig()
	conf.Name = name
	conf.Transport = p.transport
	conf.Wires = 2 // the default with real sockets
	conf.LogOutput = c.log.of(name)
	member, err := c.create(conf)
	if err != nil {
		c.t.Fatalf("memberlisttest: %s does not start: %v", name, err)
	}
	p.member, p.list, p.probeInterval = member, c.listOf(member), conf.ProbeInterval
	if p.list == nil {
		c.t.Fatalf("memberlisttest: the Memberlist of %s is nil", name)
	}
	others := c.running()
	c.put(p)
	if self := p.list.LocalNode(); self.Name != name || self.Address() != p.transport.Addr() {
		c.t.Fatalf("memberlisttest: %s at %s has started as %s at %s; keep the Name and the Transport of the given Config",
			name, p.transport.Addr(), self.Name, self.Address())
	}
	if len(others) > 0 {
		c.join(p, others, conf.RequireNodeNames)
	}
	return member
}

// join gives p one seed that it can reach, and all that it cannot. So p finds the other side after a partition, whoever runs then.
func (c *Cluster[M]) join(p *process[M], others []*process[M], byName bool) {
	var seeds []string
	hasReachable := false
	for _, other := range others {
		reachable := c.Network.canDial(p.name, other.name)
		if reachable && hasReachable {
			continue
		}
		hasReachable = hasReachable || reachable
		seed := other.transport.Addr()
		if byName {
			seed = other.name + "/" + seed
		}
		seeds = append(seeds, seed)
	}
	_, err := p.list.Join(seeds)
	c.logError(p, "join", err)
}

func (p *process[M]) leave() error {
	if member, ok := any(p.member).(interface{ Leave() error }); ok {
		return member.Leave()
	}
	return p.list.Leave(leaveTimeout)
}

// release ends the goroutines of a process, once.
func (c *Cluster[M]) release(p *process[M]) {
	if p.released {
		return
	}
	p.released = true
	switch member := any(p.member).(type) {
	case interface{ Shutdown() error }:
		c.logError(p, "shut down", member.Shutdown())
	case io.Closer:
		c.logError(p, "close", member.Close())
	case interface{ Shutdown() }:
		member.Shutdown()
	case interface{ Close() }:
		member.Close()
	}
	p.list.Shutdown()
	p.transport.Shutdown() // a wrapper of the transport may not have passed that on
}

// logError does not fail the test, because the test's own faults cause such errors.
func (c *Cluster[M]) logError(p *process[M], step string, err error) {
	if err != nil {
		fmt.Fprintf(c.log.of(p.name), "memberlisttest: failed to %s: %v\n", step, err)
	}
}

func (c *Cluster[M]) close() {
	c.log.close() // so that a failure is the last thing in the test's output
	for _, p := range c.all() {
		c.release(p)
	}
	c.Network.Close()
}

// put adds a process, in the place of an earlier one with its name.
func (c *Cluster[M]) put(p *process[M]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.Index(namesOf(c.processes), p.name); i >= 0 {
		c.processes[i] = p
	} else {
		c.processes = append(c.processes, p)
	}
}

func (c *Cluster[M]) all() []*process[M] {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.processes)
}

func (c *Cluster[M]) running() []*process[M] {
	return slices.DeleteFunc(c.all(), func(p *process[M]) bool { return !p.transport.isOpen() })
}

func (c *Cluster[M]) named(name string) *process[M] {
	c.t.Helper()
	all := c.all()
	i := slices.Index(namesOf(all), name)
	if i < 0 {
		c.t.Fatalf("memberlisttest: there is no member %q, only %q", name, namesOf(all))
	}
	return all[i]
}

func namesOf[M any](processes []*process[M]) []string {
	names := make([]string, len(processes))
	for i, p := range processes {
		names[i] = p.name
	}
	return names
}
