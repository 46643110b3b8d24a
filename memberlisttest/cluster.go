package memberlisttest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

// Cluster runs the members of a test on a [Network], and shuts them down when the test ends.
// M is what runs on each: a *memberlist.Memberlist from [NewCluster], or your type from
// [NewClusterWithSeeds] or [NewClusterOf].
//
// The methods fail the test instead of returning an error, so call them from its goroutine.
// Any goroutine may call Members, and Member for one that has started.
type Cluster[M any] struct {
	// Network has the faults, such as partitions and packet loss. It begins without any.
	Network *Network

	// Timeout is how long Wait waits. Zero means two minutes, and 20 ProbeIntervals for each member.
	Timeout time.Duration

	t            testing.TB
	log          testLog
	end          *bubbleEnd
	create       func(conf *memberlist.Config, seeds []string) (M, error)
	listOf       func(M) *memberlist.Memberlist
	serviceJoins bool          // and leaves: see NewClusterWithSeeds
	starting     []*process[M] // not yet in processes
	killed       []*process[M] // whose closers Kill has not waited for

	mu        sync.Mutex
	names     []string               // in the order in which they were added
	processes map[string]*process[M] // the last one of each name
}

// process is a member from one start to its end.
type process[M any] struct {
	name      string
	transport *Transport
	list      *memberlist.Memberlist
	closed    <-chan struct{} // the service's closers have returned; nil until they are called
	stopped   bool            // Stop was called while the member ran

	created       <-chan struct{} // the constructor has ended, and the following fields are set
	member        M
	err           error
	probeInterval time.Duration
}

// NewCluster starts size members with the names "n1", "n2" and so on, and returns when all list each other.
// For other names, pass the size 0 and call [Cluster.Add].
//
// Each start of a member gets a new memberlist.DefaultLANConfig, with Name and Transport set, with the fast crash
// detection of real sockets, and with a log without DEBUG lines that goes to the test unless you choose another.
// In a program that replaces HashiCorp's modules, the Config has the defaults of the drop-in modules,
// unless the package under test imports this library only by its own paths. The cluster reads
// those imports from the Go files in the working directory.
// configure, which may be nil, can change all but Name and Transport.
//
// Inside synctest.Test the cluster runs in virtual time; pass the inner t. Otherwise it runs in real time.
func NewCluster(t testing.TB, size int, configure func(*memberlist.Config)) *Cluster[*memberlist.Memberlist] {
	t.Helper()
	create := func(conf *memberlist.Config, _ []string) (*memberlist.Memberlist, error) {
		if configure != nil {
			configure(conf)
		}
		return memberlist.Create(conf)
	}
	listOf := func(list *memberlist.Memberlist) *memberlist.Memberlist { return list }
	c := &Cluster[*memberlist.Memberlist]{t: t, create: create, listOf: listOf}
	return c.begin(size)
}

// NewClusterOf is [NewCluster] for a type that creates its own Memberlist, such as a *broadcast.Bus
// or a *serf.Serf. create starts one from the given Config. The cluster joins and leaves for it, so
// use [NewClusterWithSeeds] to test that your service does.
//
// If M has a method Shutdown or Close without parameters, the cluster calls one of them once, to
// end the member's goroutines: at Kill, at Stop, or at the end of the test. The method may return
// an error. If M embeds a Serf, the cluster calls its Shutdown, and not M's Close.
//
// If M has the method Leave() error, [Cluster.Stop] calls it in place of the Memberlist's.
func NewClusterOf[M interface{ Memberlist() *memberlist.Memberlist }](t testing.TB, size int, create func(*memberlist.Config) (M, error)) *Cluster[M] {
	t.Helper()
	if create == nil {
		t.Fatal("memberlisttest: create is nil")
	}
	withoutSeeds := func(conf *memberlist.Config, _ []string) (M, error) { return create(conf) }
	c := &Cluster[M]{t: t, create: withoutSeeds, listOf: M.Memberlist}
	return c.begin(size)
}

// NewClusterWithSeeds is [NewClusterOf] for a service that joins and leaves by itself, as it must
// in production. The cluster calls neither Join nor Leave: [Cluster.Stop] only calls the service's
// Shutdown or Close, which may take a context. The test fails if that method or create has not
// returned after five minutes, or after [Cluster.Timeout] if that is longer. A Shutdown or Close that M
// inherits from a type of this library is called after M's own. The cluster closes every member, so
// the test should call Stop instead of the service's method.
//
// If M has both methods, the cluster prefers one without a context, then one that returns an error,
// then Shutdown. Stop begins with the Shutdown, or else the Close, that M itself declares, and goes
// on to the preferred method only if the Memberlist still runs. To choose for yourself, embed the
// service in a type with the method Shutdown() error.
//
// seeds has the addresses, such as "10.0.0.1:7946", of all members that run or are being started,
// including this one. create may wait for other members: after a second, the next of the first
// size members starts beside it. With RequireNodeNames, join "n1/n1" and so on instead.
func NewClusterWithSeeds[M interface{ Memberlist() *memberlist.Memberlist }](t testing.TB, size int, create func(conf *memberlist.Config, seeds []string) (M, error)) *Cluster[M] {
	t.Helper()
	if create == nil {
		t.Fatal("memberlisttest: create is nil")
	}
	c := &Cluster[M]{t: t, create: create, listOf: M.Memberlist, serviceJoins: true}
	return c.begin(size)
}

// begin makes the network, and starts the first members.
func (c *Cluster[M]) begin(size int) *Cluster[M] {
	c.t.Helper()
	if size < 0 {
		c.t.Fatalf("memberlisttest: the size %d is negative", size)
	}
	c.Network = New(Options{})
	c.log.to = c.t.Output()
	c.processes = map[string]*process[M]{}
	c.logDefaults()
	c.end = endOfBubble(c.t)
	if c.serviceJoins {
		c.end.awaitsAll.Store(true)
	}
	c.t.Cleanup(c.close)

	names := make([]string, size)
	for i := range names {
		names[i] = fmt.Sprint("n", i+1)
	}
	if c.serviceJoins {
		c.startAll(names...)
	} else {
		for _, name := range names {
			c.startAll(name)
		}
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

// Add starts a member with a new name, which joins the running ones. During a fault the join can
// take until its timeouts, and the member then keeps trying.
// Like Kill, Stop and Restart, Add does not wait for the others to notice.
func (c *Cluster[M]) Add(name string) M {
	c.t.Helper()
	switch {
	case name == "", name == Any, strings.Contains(name, "/"): // a slash would end the name in a seed
		c.t.Fatalf("memberlisttest: a member cannot have the name %q", name)
	case c.processes[name] != nil:
		c.t.Fatalf("memberlisttest: there is a member %q already; Restart starts it again", name)
	}
	c.startAll(name)
	return c.Member(name)
}

// Restart starts a member again, with the same name and address. If it still runs, Restart calls Stop first.
func (c *Cluster[M]) Restart(name string) M {
	c.t.Helper()
	c.Stop(name)
	c.startAll(name)
	return c.Member(name)
}

// logError does not fail the test, because the test's own faults cause such errors.
func (c *Cluster[M]) logError(p *process[M], method string, err error) {
	if err != nil {
		fmt.Fprintf(c.log.of(p.name), "memberlisttest: %s has failed: %v\n", method, err)
	}
}

// put adds a process, in the place of an earlier one with its name.
func (c *Cluster[M]) put(p *process[M]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.processes[p.name] == nil {
		c.names = append(c.names, p.name)
	}
	c.processes[p.name] = p
}

func (c *Cluster[M]) all() []*process[M] {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]*process[M], len(c.names))
	for i, name := range c.names {
		all[i] = c.processes[name]
	}
	return all
}

func (c *Cluster[M]) running() []*process[M] {
	return slices.DeleteFunc(c.all(), func(p *process[M]) bool { return !p.transport.isOpen() })
}

func (c *Cluster[M]) named(name string) *process[M] {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.processes[name]
	if p == nil {
		c.t.Fatalf("memberlisttest: there is no member %q, only %q", name, c.names)
	}
	return p
}

func namesOf[M any](processes []*process[M]) []string {
	names := make([]string, len(processes))
	for i, p := range processes {
		names[i] = p.name
	}
	return names
}
