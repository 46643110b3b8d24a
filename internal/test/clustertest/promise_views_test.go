package clustertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/promise"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/ring"
)

// Each process follows its list in five ways at once, each at a speed of its own. A reader that has
// nothing left to read must agree with Members, at any time and in any fault. After the faults,
// Members must show the processes that the test has started.
func TestPromiseViewsOfTheListAgree(t *testing.T) {
	promise.Check(t, testkit.Sample[uint64](t, 90, 5), func(r *promise.Run) {
		c := newViewCluster(r)
		defer c.close()
		c.faults.Add(c.hosts...)
		c.pass(2 * time.Second)
		for range 3 + r.Rand.IntN(6) {
			c.disturb()
			c.pass(r.Between(0, 8*time.Second))
		}
		c.faults.EndAll()
		c.pass(r.Between(0, 10*time.Second))
		c.hurry()
		c.settle()
	})
}

const (
	// subscriptionRoom is how many events a subscription holds at least.
	subscriptionRoom = 1024

	// settleLimit is a minute to become healthy, 30 s to be listed, and the longest FlapHold.
	settleLimit = 150 * time.Second
)

type viewCluster struct {
	*promise.Run
	faults   *promise.Faults
	hosts    []string
	addrs    map[string]string // the latest of each host
	settings memberlist.ConfigAdditions
	running  map[string]*viewer
	all      []*viewer
	changes  int // calls of SetMeta
	work     sync.WaitGroup

	slow  context.Context // ends when the readers stop being slow
	hurry context.CancelFunc
}

func newViewCluster(r *promise.Run) *viewCluster {
	c := &viewCluster{Run: r, addrs: map[string]string{}, running: map[string]*viewer{}}
	c.slow, c.hurry = context.WithCancel(r.Context())
	c.settings = memberlist.ConfigAdditions{
		Wires:            promise.OneOf(r, -1, 2, 2),
		FlapHold:         promise.OneOf[time.Duration](r, 0, 0, 0, -1),
		ConfirmNewcomers: r.OneIn(3),
		HideSuspicions:   r.OneIn(3),
	}
	for i := range promise.OneOf(r, 2, 3, 4, 5, 5, 6, 9) {
		c.hosts = append(c.hosts, fmt.Sprint("n", i))
	}
	r.Logf("%d members, Wires %d, FlapHold %v, ConfirmNewcomers %v, HideSuspicions %v", len(c.hosts),
		c.settings.Wires, c.settings.FlapHold, c.settings.ConfirmNewcomers, c.settings.HideSuspicions)
	c.faults = &promise.Faults{
		Run:     r,
		Network: memberlisttest.New(memberlisttest.Options{Seed: r.Rand.Uint64()}),
		Link:    faults{Latency: time.Millisecond, Jitter: time.Millisecond},
		Start:   c.start,
		Stop:    c.stop,
	}
	return c
}

// disturb injects one fault or change.
func (c *viewCluster) disturb() {
	g := c.faults
	one := promise.SomeOf(c.Run, 1, c.hosts)
	some := promise.SomeOf(c.Run, 1+c.Rand.IntN(len(c.hosts)/2), c.hosts)
	switch c.Rand.IntN(12) {
	case 0, 1, 2:
		g.Begin(g.Draw(some, promise.Cut, promise.Lossy, promise.Kill, promise.PowerOff, promise.Leave))
	case 3:
		g.EndAll()
	case 4:
		g.Roll(promise.SomeOf(c.Run, len(c.hosts), c.hosts), len(some), c.Between(0, time.Second))
	case 5, 6: // a suspicion that is refuted
		c.endure(g.Draw(one, promise.Cut), c.Between(2*time.Second, 4*time.Second))
	case 7: // flap damping hides the member
		for range 3 {
			c.pass(5 * time.Second)
			c.endure(g.Draw(one, promise.Cut), 10*time.Second)
		}
	case 8: // the member is hidden for packet loss
		c.endure(&promise.Fault{Kind: promise.Lossy, Hosts: one, Loss: 0.65, HitsStreams: true}, 25*time.Second)
	case 9, 10:
		for _, host := range some {
			c.setMeta(host)
		}
	case 11: // slow callbacks get merged events, and slow subscriptions fall behind
		for range subscriptionRoom + 200 {
			c.setMeta(one[0])
		}
	}
}

func (c *viewCluster) endure(f *promise.Fault, d time.Duration) {
	c.faults.Begin(f)
	c.pass(d / 2)
	c.setMeta(promise.OneOf(c.Run, c.hosts...))
	c.pass(d / 2)
	c.faults.End(f)
}

// newMeta returns metadata that no process has had. It begins with the role.
func (c *viewCluster) newMeta() []byte {
	return fmt.Append(nil, promise.OneOf(c.Run, "store", "store", "proxy"), c.Rand.Uint32())
}

func isStore(n *memberlist.Node) bool { return strings.HasPrefix(string(n.Meta), "store") }

func (c *viewCluster) setMeta(host string) {
	v := c.running[host]
	if v == nil {
		return
	}
	c.changes++
	v.meta = c.newMeta()
	ctx, cancel := context.WithTimeout(c.Context(), time.Millisecond)
	defer cancel()
	if err := v.list.SetMeta(ctx, v.meta); err != nil && !errors.Is(err, memberlist.ErrTimeout) {
		c.Fatalf("%s: SetMeta = %v, want nil or ErrTimeout", host, err)
	}
}

// pass lets time pass, and compares the views meanwhile.
func (c *viewCluster) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(min(time.Until(end), c.Between(0, 2*time.Second)))
		synctest.Wait()
		for _, host := range c.faults.Running() {
			c.running[host].compare()
		}
	}
}

// settle waits until Members, and the ring that avoids suspects, show what the test has started.
func (c *viewCluster) settle() {
	var want []string
	for _, host := range c.hosts {
		v := c.running[host]
		want = append(want, fmt.Sprintf("%s %s %q", host, v.transport.Addr(), v.meta))
	}
	testkit.Await(c, fmt.Sprint("all to list ", want), time.Second, settleLimit, func() (any, bool) {
		synctest.Wait()
		for _, host := range c.hosts {
			v := c.running[host]
			v.compare()
			members := texts(slices.Values(v.list.Members()))
			owners := texts(slices.Values(v.usualRing.read()))
			if !slices.Equal(members, want) || !slices.Equal(owners, want) {
				return fmt.Sprint(host, " with Members ", members, " and the owners ", owners), false
			}
		}
		return nil, true
	})
}

// close stops all processes. A subscription must have got all events before Shutdown.
func (c *viewCluster) close() {
	c.hurry()
	for _, v := range c.running {
		v.list.Shutdown()
	}
	c.work.Wait()
	c.faults.Network.Close()
	synctest.Wait()
	for _, v := range c.all {
		if !c.Failed() {
			v.expect(v.subscription, "after Shutdown", v.list.Members())
		}
	}
}

// viewer is a process with its readers.
type viewer struct {
	c         *viewCluster
	name      string
	list      *memberlist.Memberlist
	transport *memberlisttest.Transport
	meta      []byte
	stopped   chan struct{} // closed when Shutdown has returned

	callbacks    *listReader // nil without an EventDelegate
	subscription *listReader
	follower     *listReader
	usualRing    *listReader
	storeRing    *listReader // with KeepSuspects and a Filter
}

func (c *viewCluster) start(host string) {
	for _, old := range c.all {
		if old.name == host {
			<-old.stopped
		}
	}
	v := &viewer{c: c, name: host, meta: c.newMeta(), stopped: make(chan struct{})}
	if c.OneIn(4) {
		moved, err := c.faults.Network.TransportAt(host, netip.AddrPort{})
		if err != nil {
			c.Fatal(err)
		}
		v.transport = moved
	} else {
		v.transport = c.faults.Network.Transport(host)
	}
	conf := memberlist.DefaultLANConfig()
	conf.Wires = c.settings.Wires
	conf.FlapHold = c.settings.FlapHold
	conf.ConfirmNewcomers = c.settings.ConfirmNewcomers
	conf.HideSuspicions = c.settings.HideSuspicions
	conf.Name = host
	conf.Meta = v.meta
	conf.Transport = v.transport
	conf.LogOutput = io.Discard
	conf.Events = v.newEventDelegate()
	list, err := memberlist.Create(conf)
	if err != nil {
		c.Fatal(err)
	}
	v.list = list
	c.running[host] = v
	c.all = append(c.all, v)
	v.startReaders()
	c.addrs[host] = v.transport.Addr()
	seeds := slices.Sorted(maps.Values(c.addrs))
	c.work.Go(func() { list.Join(seeds) }) // after an error, the node keeps trying
}

func (c *viewCluster) stop(host string, graceful bool) {
	v := c.running[host]
	delete(c.running, host)
	c.work.Go(func() {
		defer close(v.stopped)
		if graceful {
			v.list.Leave(5 * time.Second) // a fault can make it time out
		} else {
			v.transport.Shutdown()
		}
		v.list.Shutdown()
	})
}

// newEventDelegate returns nil, callbacks or a ChannelEventDelegate.
func (v *viewer) newEventDelegate() memberlist.EventDelegate {
	if v.c.OneIn(4) {
		return nil
	}
	v.callbacks = v.newReader("the callbacks")
	if !v.c.OneIn(3) {
		return v.callbacks
	}
	events := make(chan memberlist.NodeEvent)
	go func() {
		for {
			select {
			case event := <-events:
				v.callbacks.replay(event)
			case <-v.c.Context().Done():
				return
			}
		}
	}()
	return &memberlist.ChannelEventDelegate{Ch: events}
}

func (v *viewer) startReaders() {
	c := v.c
	v.subscription = v.newReader("Subscribe")
	v.follower = v.newReader("FollowMembers")
	v.usualRing = v.newReader("the usual ring")
	v.storeRing = v.newReader("the ring of stores")
	eventsPerLoop := promise.OneOf(c.Run, 1, 5, -1, -1)
	c.work.Go(func() {
		for v.subscribe(eventsPerLoop) {
		}
	})
	c.work.Go(func() {
		for members, err := range v.list.FollowMembers(context.Background()) {
			v.follower.replace(members, err)
		}
	})
	for reader, options := range map[*listReader]ring.Options{
		v.usualRing: {},
		v.storeRing: {KeepSuspects: true, Filter: isStore},
	} {
		c.work.Go(func() {
			for owners, err := range ring.New(v.list, options).Changes(context.Background()) {
				if err != nil {
					reader.replace(nil, err)
					return
				}
				reader.replace(owners.Members(), nil)
			}
		})
	}
}

// subscribe replays one subscription, for limit events unless that is negative. It reports whether
// the program must subscribe again.
func (v *viewer) subscribe(limit int) (again bool) {
	members, events := v.list.Subscribe(context.Background())
	v.subscription.replace(members, nil)
	for event, err := range events {
		if errors.Is(err, memberlist.ErrFellBehind) {
			v.c.Count("subscriptions that fell behind", 1)
			v.subscription.fellBehind = true
			return true
		}
		if err != nil {
			v.subscription.replace(nil, err)
			return false
		}
		v.subscription.replay(event)
		limit--
		if limit == 0 {
			break
		}
	}
	return true
}

// compare compares each reader that waits for news with Members. All goroutines must be blocked.
func (v *viewer) compare() {
	if v.callbacks != nil && v.callbacks.isBusy() {
		return // Members would wait for the callback, or run ahead of it
	}
	members := v.list.Members()
	when := "as usual"
	if len(v.list.RunningMembers()) > len(members) {
		when = "with a hidden member"
	}
	v.expect(v.callbacks, when, members)
	v.expect(v.subscription, when, members)
	v.expect(v.follower, when, members)
	v.expect(v.storeRing, when, slices.DeleteFunc(slices.Clone(members), func(n *memberlist.Node) bool { return !isStore(n) }))

	// The usual ring may leave out members that are or have been suspect.
	listed := texts(slices.Values(members))
	for _, owner := range texts(slices.Values(v.usualRing.read())) {
		if !v.usualRing.isBusy() && !slices.Contains(listed, owner) {
			v.c.Fatalf("%s: the usual ring has the owner %s, want one of Members: %q", v.name, owner, listed)
		}
	}

	// Events need not show a suspicion, but must take back one that they have shown.
	suspects := suspectsAmong(members)
	for _, reader := range []*listReader{v.callbacks, v.subscription, v.follower} {
		if reader == nil || reader.isBusy() {
			continue
		}
		got := suspectsAmong(reader.read())
		ok := !slices.ContainsFunc(got, func(name string) bool { return !slices.Contains(suspects, name) })
		if reader == v.follower {
			ok = v.c.settings.HideSuspicions || slices.Equal(got, suspects)
		}
		if !ok {
			v.c.Fatalf("%s: %s has the suspects %q, want those of Members: %q", v.name, reader.name, got, suspects)
		}
		v.c.Count("suspects that readers have shown", len(got))
	}
}

func (v *viewer) expect(reader *listReader, when string, members []*memberlist.Node) {
	if reader == nil || reader.isBusy() {
		return
	}
	got := texts(slices.Values(reader.read()))
	want := texts(slices.Values(members))
	if !slices.Equal(got, want) {
		v.c.Fatalf("%s, %s: %s has\n\t%q\nwant, by Members:\n\t%q", v.name, when, reader.name, got, want)
	}
	if reader.fellBehind && v.c.changes < subscriptionRoom {
		v.c.Fatalf("%s: got ErrFellBehind after %d changes, want room for %d", v.name, v.c.changes, subscriptionRoom)
	}
	v.c.Count("comparisons "+when, 1)
	if reader.delay > 0 {
		v.c.Count("comparisons of a slow reader", 1)
	}
}

func suspectsAmong(nodes []*memberlist.Node) (names []string) {
	for _, n := range nodes {
		if n.State == memberlist.StateSuspect {
			names = append(names, n.Name)
		}
	}
	slices.Sort(names)
	return names
}

// listReader is a part of a program that keeps a list of the members. It is an EventDelegate.
type listReader struct {
	owner      *viewer
	name       string
	delay      time.Duration // for each event or list
	fellBehind bool

	mu    sync.Mutex
	nodes map[string]*memberlist.Node
	busy  bool
}

func (v *viewer) newReader(name string) *listReader {
	delay := promise.OneOf(v.c.Run, 0, 0, 30*time.Millisecond, 700*time.Millisecond, 4*time.Second)
	return &listReader{owner: v, name: name, delay: delay, nodes: map[string]*memberlist.Node{}}
}

func (l *listReader) NotifyJoin(n *memberlist.Node) {
	l.replay(memberlist.NodeEvent{Event: memberlist.NodeJoin, Node: n})
}

func (l *listReader) NotifyLeave(n *memberlist.Node) {
	l.replay(memberlist.NodeEvent{Event: memberlist.NodeLeave, Node: n})
}

func (l *listReader) NotifyUpdate(n *memberlist.Node) {
	l.replay(memberlist.NodeEvent{Event: memberlist.NodeUpdate, Node: n})
}

// replay applies an event, which must be possible after the earlier ones.
func (l *listReader) replay(event memberlist.NodeEvent) {
	l.mu.Lock()
	before := l.nodes[event.Node.Name]
	possible := before == nil
	if event.Event != memberlist.NodeJoin {
		possible = before != nil && before.Address() == event.Node.Address()
	}
	if !possible {
		l.owner.c.Errorf("%s: %s got %q at %s, which is impossible after the list %q",
			l.owner.name, l.name, event, event.Node.Address(), texts(maps.Values(l.nodes)))
	}
	if event.Event == memberlist.NodeLeave {
		delete(l.nodes, event.Node.Name)
	} else {
		l.nodes[event.Node.Name] = event.Node
	}
	l.mu.Unlock()
	l.dawdle()
}

// replace takes a whole list, or the error that ends a loop.
func (l *listReader) replace(nodes []*memberlist.Node, err error) {
	if err != nil {
		if !errors.Is(err, memberlist.ErrShutdown) {
			l.owner.c.Errorf("%s: %s ends with %v, want ErrShutdown", l.owner.name, l.name, err)
		}
		return
	}
	l.mu.Lock()
	clear(l.nodes)
	for _, n := range nodes {
		l.nodes[n.Name] = n
	}
	l.mu.Unlock()
	l.dawdle()
}

func (l *listReader) dawdle() {
	l.setBusy(true)
	defer l.setBusy(false)
	select {
	case <-time.After(l.delay):
	case <-l.owner.c.slow.Done():
	}
}

func (l *listReader) setBusy(busy bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.busy = busy
}

func (l *listReader) isBusy() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.busy
}

func (l *listReader) read() []*memberlist.Node {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Values(l.nodes))
}
