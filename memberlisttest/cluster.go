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
//
// Each start of a member gets a new memberlist.DefaultLANConfig, with Name and Transport set, with
// the fast crash detection of real sockets, and with a log without DEBUG lines that goes to the
// test unless you choose another. A package that uses the drop-in modules gets their defaults; the
// cluster reads its imports from the Go files in the working directory, which can be wrong for a
// test binary that runs elsewhere.
//
// To choose the names, pass the size 0 to the constructor and call [Cluster.Add].
type Cluster[M any] struct {
	// Network has the faults, such as partitions and packet loss. It begins without any.
	Network *Network

	// Timeout is how long Wait waits. Zero means two minutes, and 20 ProbeIntervals for each
	// member.
	Timeout time.Duration

	t            testing.TB
	log          testLog
	end          *bubbleEnd
	create       func(conf *memberlist.Config, seeds []string) (M, error)
	listOf       func(M) *memberlist.Memberlist
	serviceJoins bool          // the service joins and leaves by itself (NewClusterWithSeeds)
	starting     []*process[M] // launched, but not yet in processes
	killed       []*process[M] // killed, but their Shutdown or Close may still be running

	mu        sync.Mutex
	names     []string               // in the order in which they were added
	processes map[string]*process[M] // the latest process of each name
}

// process is one run of a member, from its start to its end. Restart makes a new process.
type process[M any] struct {
	name      string
	transport *Transport
	list      *memberlist.Memberlist
	closed    <-chan struct{} // closed when Shutdown or Close has returned; nil before the call
	stopped   bool            // Stop was called while the member ran

	created       <-chan struct{} // closed when the constructor has ended and set the fields below
	member        M
	err           error
	probeInterval time.Duration
}

// NewCluster starts size Memberlists on a network in memory, joins them, and returns when all list
// each other. Choose it to test a delegate, or code that is given a Memberlist. For a service that
// creates its own, use [NewClusterWithSeeds].
//
// configure, which may be nil, gets a new Config at each start of a member, and can change all but
// Name and Transport.
//
// The members are named "n1", "n2" and so on. Inside synctest.Test they run in virtual time; pass
// the inner t. The test fails if a member does not start or join, and its end shuts all down.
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

// NewClusterOf starts size values of M on a network in memory, joins them, and returns when all
// list each other. Choose it for a type that creates a Memberlist but leaves joining to its caller,
// such as a *broadcast.Bus or a *serf.Serf. For a service that joins by itself, use
// [NewClusterWithSeeds]. create starts one M from the given Config.
//
// The members are named "n1", "n2" and so on. Inside synctest.Test they run in virtual time; pass
// the inner t. The test fails if a member does not start or join, and its end shuts all down.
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

// NewClusterWithSeeds starts size copies of your service on a network in memory, and returns when
// all list each other. Choose it for a service that joins and leaves by itself, as in production:
// the cluster calls neither Join nor Leave. Most tests of a service need this constructor.
//
// create starts one copy with the Name and Transport of conf, and joins seeds. These are the
// addresses of all running and starting members, including this one. With RequireNodeNames, join
// "n1/n1" and so on instead. create may wait for other members.
//
// The members are named "n1", "n2" and so on. Inside synctest.Test they run in virtual time; pass
// the inner t. The test fails if a member does not start or join, and its end shuts all down.
//
// To end a member, call [Cluster.Stop] and not the service's own method. Stop calls the service's
// Shutdown or Close, which may take a context; so do Kill and the end of the test. If M declares
// Shutdown(ctx) and also has Close(), even from an embedded http.Server, Stop calls Shutdown, and
// then the service's own Close only if the Memberlist still runs. Kill and the end of the test call
// only Close. A method that M inherits may be called after its own.
// To choose for yourself, return a wrapper that has
// only one of them. The test fails if that method or create takes over five minutes, or over
// [Cluster.Timeout] if that is longer.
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

// Member returns the member with this name, also if it has ended. After Restart it returns the new
// one.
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
	// A seed has the form name/address, so a name cannot contain a slash.
	case name == "", name == Any, strings.Contains(name, "/"):
		c.t.Fatalf("memberlisttest: a member cannot have the name %q", name)
	case c.processes[name] != nil:
		c.t.Fatalf("memberlisttest: there is a member %q already; Restart starts it again", name)
	}
	c.startAll(name)
	return c.Member(name)
}

// Restart starts a member again, with the same name and address. If it still runs, Restart calls
// Stop first.
func (c *Cluster[M]) Restart(name string) M {
	c.t.Helper()
	c.Stop(name)
	c.startAll(name)
	return c.Member(name)
}

// logError logs err, if any. It does not fail the test, because the faults that a test injects
// cause such errors.
func (c *Cluster[M]) logError(p *process[M], method string, err error) {
	if err != nil {
		fmt.Fprintf(c.log.of(p.name), "memberlisttest: %s has failed: %v\n", method, err)
	}
}

// put adds a process, or replaces the earlier one with the same name.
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
