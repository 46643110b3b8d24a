package clustertest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
	"github.com/swimguard/memberlist/internal/test/promise"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

// All members send while they are restarted: more when a member leaves, and once more between their
// own Leave and Shutdown. A message whose call has returned nil must reach the program, unless an
// injected fault or a limit of the manual explains its loss.
func TestPromiseGracefulStopLosesNoMessage(t *testing.T) {
	promise.Check(t, testkit.Sample[uint64](t, 100, 5), func(r *promise.Run) {
		c := newMailCluster(r)
		defer c.close()
		g := c.faults
		g.Add(c.hosts...)
		time.Sleep(r.Between(time.Second, 12*time.Second))
		for range 1 + r.Rand.IntN(3) {
			if r.OneIn(3) {
				hosts := promise.SomeOf(r, 1, c.hosts)
				g.Begin(g.Draw(hosts, promise.Slow, promise.Lossy, promise.Cut, promise.Kill, promise.PowerOff))
				time.Sleep(r.Between(0, 10*time.Second))
			}
			some := promise.SomeOf(r, 1+r.Rand.IntN(len(c.hosts)), c.hosts)
			g.Roll(some, promise.OneOf(r, 1, 1, max(1, len(c.hosts)/3)), r.Between(0, 2*time.Second))
			g.EndAll()
		}
		time.Sleep(time.Second)
		c.judge()
	})
}

// route is a way to send a message.
type route string

const (
	byReliable     route = "SendReliable"
	byShortChannel route = "Channel in a packet"
	byLongChannel  route = "Channel over TCP"
	byBroadcast    route = "broadcast"
	byEvent        route = "serf event"
)

// The bounds of docs/guarantees.md and docs/limits.md.
const (
	drainLimit    = 2 * time.Second
	healthyAfter  = time.Minute
	arrivalLimit  = 30 * time.Second
	eventsAfter   = 10 * time.Second // from a join until serf events are promised
	pushPullLimit = 2 * time.Minute  // for a serf event that gossip has skipped
)

// mail is a message whose call has returned nil, or has yet to return.
type mail struct {
	route    route
	from     *mailer
	to       *mailer // the latest process of the addressee; nil for a message to all
	sent     time.Time
	accepted bool
	arrivals map[*mailer]time.Time
}

type mailCluster struct {
	*promise.Run
	faults *promise.Faults
	hosts  []string
	routes []route
	key    []byte
	wires  int
	work   sync.WaitGroup

	sending     context.Context
	stopSending context.CancelFunc

	mu     sync.Mutex // also guards each mail, and the times of each mailer
	latest map[string]*mailer
	all    []*mailer
	mails  []*mail
}

func newMailCluster(r *promise.Run) *mailCluster {
	c := &mailCluster{Run: r, latest: map[string]*mailer{}}
	c.sending, c.stopSending = context.WithCancel(r.Context())
	c.routes = promise.OneOf(r,
		[]route{byReliable, byShortChannel, byLongChannel},
		[]route{byReliable, byShortChannel, byLongChannel, byBroadcast},
		[]route{byShortChannel, byLongChannel, byEvent})
	c.key = promise.OneOf(r, nil, bytes.Repeat([]byte{7}, 32))
	c.wires = promise.OneOf(r, -1, 2, 2)
	for i := range promise.OneOf(r, 2, 3, 3, 4, 5, 6, 9) {
		c.hosts = append(c.hosts, fmt.Sprint("n", i))
	}
	latency := promise.OneOf(r, 200*time.Microsecond, time.Millisecond, 10*time.Millisecond)
	r.Logf("%d members, latency %v, Wires %d, key %v, routes %q", len(c.hosts), latency, c.wires, c.key != nil, c.routes)
	c.faults = &promise.Faults{
		Run:     r,
		Network: memberlisttest.New(memberlisttest.Options{Seed: r.Rand.Uint64()}),
		Link:    faults{Latency: latency, Jitter: latency / 2},
		Start:   c.start,
		Stop:    c.stop,
	}
	return c
}

func (c *mailCluster) close() {
	c.stopSending()
	for _, p := range c.all {
		p.shutdown()
	}
	c.work.Wait()
	c.faults.Network.Close()
	time.Sleep(time.Second) // for the last callbacks
}

// mailer is a process that sends and receives.
type mailer struct {
	memberlist.NopDelegate
	c         *mailCluster
	name      string
	next      *mailer       // the next process of this name
	handling  time.Duration // of each message
	lingering time.Duration // between Leave and Shutdown
	transport *memberlisttest.Transport
	list      *memberlist.Memberlist
	channel   *memberlist.Channel
	sendToAll func(msg []byte) error
	leave     func() error
	shutdown  func() error

	stopping chan bool     // says whether the stop is graceful
	nudged   chan struct{} // another member begins to stop
	stopped  chan struct{} // closed when Shutdown has returned

	// Each of these times is zero until it has come.
	joined, stopBegan, left, shutdownBegan, stopEnded time.Time
}

func (c *mailCluster) start(host string) {
	old := c.latest[host]
	if old != nil {
		<-old.stopped
	}
	p := &mailer{
		c:         c,
		name:      host,
		handling:  promise.OneOf(c.Run, 0, time.Millisecond, 20*time.Millisecond),
		lingering: promise.OneOf(c.Run, 0, 0, 0, time.Second),
		transport: c.faults.Network.Transport(host),
		stopping:  make(chan bool, 1),
		nudged:    make(chan struct{}, 1),
		stopped:   make(chan struct{}),
	}
	join, err := p.create()
	if err == nil {
		p.channel, err = p.list.OpenChannel(p.handle)
	}
	if err != nil {
		c.Fatal(err)
	}
	c.mu.Lock()
	if old != nil {
		old.next = p
	}
	c.latest[host] = p
	c.all = append(c.all, p)
	c.mu.Unlock()
	chance := rand.New(rand.NewPCG(c.Rand.Uint64(), 0))
	var seeds []string
	for _, name := range slices.Sorted(maps.Keys(c.latest)) {
		seeds = append(seeds, c.latest[name].transport.Addr())
	}
	c.work.Go(func() {
		join(seeds) // after an error, the node keeps trying
		p.note(&p.joined)
	})
	c.work.Go(func() { p.run(chance) })
}

func (c *mailCluster) stop(host string, graceful bool) {
	p := c.latest[host]
	p.note(&p.stopBegan)
	if !graceful {
		p.transport.Shutdown()
	}
	p.stopping <- graceful
	for _, other := range c.latest {
		select {
		case other.nudged <- struct{}{}:
		default:
		}
	}
}

// create starts the node, with the layer that the routes need.
func (p *mailer) create() (join func([]string) (int, error), err error) {
	conf := memberlist.DefaultLANConfig()
	conf.Name = p.name
	conf.Transport = p.transport
	conf.SecretKey = p.c.key
	conf.Wires = p.c.wires
	conf.LogOutput = io.Discard
	if slices.Contains(p.c.routes, byEvent) {
		return p.createSerf(conf)
	}
	conf.Delegate = p
	if slices.Contains(p.c.routes, byBroadcast) {
		bus, err := broadcast.Create(conf, broadcast.Options{Receive: func(_ string, msg []byte) { p.handle(msg) }})
		if err != nil {
			return nil, err
		}
		p.list = bus.Memberlist()
		p.sendToAll = bus.Send
	} else {
		p.list, err = memberlist.Create(conf)
	}
	p.leave = func() error { return p.list.Leave(5 * time.Second) }
	p.shutdown = p.list.Shutdown
	return p.list.Join, err
}

func (p *mailer) createSerf(lower *memberlist.Config) (join func([]string) (int, error), err error) {
	events := make(chan serf.Event, 64)
	conf := serf.DefaultConfig()
	conf.NodeName = p.name
	conf.MemberlistConfig = lower
	conf.EventCh = events
	conf.LogOutput = io.Discard
	s, err := serf.Create(conf)
	if err != nil {
		return nil, err
	}
	p.c.work.Go(func() {
		for {
			select {
			case event := <-events:
				if user, ok := event.(serf.UserEvent); ok {
					p.record(user.Payload)
				}
			case <-s.ShutdownCh():
				return
			}
		}
	})
	p.list = s.Memberlist()
	p.sendToAll = func(msg []byte) error { return s.UserEvent("mail", msg, false) }
	p.leave = s.Leave
	p.shutdown = s.Shutdown
	return func(seeds []string) (int, error) { return s.Join(seeds, false) }, nil
}

func (p *mailer) note(when *time.Time) {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	*when = time.Now()
}

// run sends messages until the process stops.
func (p *mailer) run(chance *rand.Rand) {
	defer close(p.stopped)
	var calls sync.WaitGroup
	defer calls.Wait()
	send := func() {
		route := p.c.routes[chance.IntN(len(p.c.routes))]
		for range []int{1, 1, 1, 6}[chance.IntN(4)] {
			p.send(route, chance, &calls)
		}
	}
	var busyUntil time.Time
	for {
		pause := 3 * time.Second
		if time.Now().Before(busyUntil) {
			pause = 40 * time.Millisecond
		}
		select {
		case <-time.After(time.Duration(chance.Int64N(int64(pause)))):
			send()
		case <-p.nudged:
			busyUntil = time.Now().Add(100 * time.Millisecond)
			send()
		case graceful := <-p.stopping:
			if graceful {
				send()
				p.leave() // a fault can make it time out
				p.note(&p.left)
				send()
				time.Sleep(p.lingering)
				send()
				calls.Wait()
			}
			p.note(&p.shutdownBegan)
			p.shutdown()
			p.note(&p.stopEnded)
			return
		case <-p.c.sending.Done():
			return
		}
	}
}

// send sends one message. It prefers an addressee that is stopping, as long as Members has it.
func (p *mailer) send(route route, chance *rand.Rand, calls *sync.WaitGroup) {
	c := p.c
	others := slices.DeleteFunc(p.list.Members(), func(n *memberlist.Node) bool { return n.Name == p.name })
	if len(others) == 0 {
		return
	}
	to := others[chance.IntN(len(others))]
	m := &mail{route: route, from: p, sent: time.Now(), arrivals: map[*mailer]time.Time{}}
	c.mu.Lock()
	for _, n := range others {
		if !c.latest[n.Name].stopBegan.IsZero() && chance.IntN(3) > 0 {
			to = n
		}
	}
	if route != byBroadcast && route != byEvent {
		m.to = c.latest[to.Name]
	}
	msg := binary.BigEndian.AppendUint32(nil, uint32(len(c.mails)))
	c.mails = append(c.mails, m)
	c.mu.Unlock()
	returned := func(err error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		m.accepted = err == nil
		if err != nil {
			c.Count(fmt.Sprint(route, ": errors"), 1)
		}
	}
	switch route {
	case byReliable:
		calls.Go(func() { returned(p.list.SendReliable(to, msg)) })
	case byShortChannel:
		returned(p.channel.Send(to, msg))
	case byLongChannel:
		returned(p.channel.Send(to, append(msg, make([]byte, 1500)...)))
	default:
		returned(p.sendToAll(msg))
	}
}

// NotifyMsg may take longer than handle, because its calls run at the same time.
func (p *mailer) NotifyMsg(msg []byte) {
	time.Sleep(25 * p.handling)
	p.record(msg)
}

func (p *mailer) handle(msg []byte) {
	time.Sleep(p.handling)
	p.record(msg)
}

// record notes that msg has been handled. That counts only until Shutdown has returned.
func (p *mailer) record(msg []byte) {
	c := p.c
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.mails[binary.BigEndian.Uint32(msg)]
	if _, again := m.arrivals[p]; again && m.route == byBroadcast {
		c.Errorf("%s has got the %v twice, want it once", p.name, m)
	}
	if p.stopEnded.IsZero() {
		m.arrivals[p] = time.Now()
	}
}

func (m *mail) String() string {
	return fmt.Sprintf("%s that %s has sent at %s", m.route, m.from, m.sent.Format(stamp))
}

const stamp = "15:04:05.0000"

func (p *mailer) String() string {
	if p.left.IsZero() {
		return p.name
	}
	return fmt.Sprintf("%s (Leave at %s, Shutdown from %s to %s)",
		p.name, p.stopBegan.Format(stamp), p.shutdownBegan.Format(stamp), p.stopEnded.Format(stamp))
}

// judge stops the senders, waits for the last messages, and checks each one.
func (c *mailCluster) judge() {
	c.stopSending()
	time.Sleep(5 * time.Second)
	for end := time.Now().Add(pushPullLimit); time.Now().Before(end) && c.awaitsMore(); {
		time.Sleep(5 * time.Second)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.mails) == 0 {
		c.Error("no member has listed another, want a cluster")
	}
	for _, m := range c.mails {
		for _, p := range c.addressees(m) {
			c.Count(fmt.Sprint(m.route, ": ", c.verdict(m, p)), 1)
		}
	}
}

func (c *mailCluster) awaitsMore() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.mails, func(m *mail) bool {
		awaits := func(p *mailer) bool { return m.arrivals[p].IsZero() && c.excuse(m, p) == "" }
		return slices.ContainsFunc(c.addressees(m), awaits)
	})
}

// addressees returns the processes to which m is owed.
func (c *mailCluster) addressees(m *mail) []*mailer {
	if !m.accepted {
		return nil
	}
	if m.to != nil {
		return []*mailer{m.to}
	}
	joinedBy := m.sent
	if m.route == byEvent {
		joinedBy = m.sent.Add(-eventsAfter)
	}
	return slices.DeleteFunc(slices.Clone(c.all), func(p *mailer) bool {
		stays := p.stopBegan.IsZero() || m.route == byBroadcast && p.stopBegan.After(m.sent.Add(arrivalLimit))
		return p == m.from || !p.hasJoinedBy(joinedBy) || !stays
	})
}

// verdict says what has become of m at p, and fails the test if that breaks the promise.
func (c *mailCluster) verdict(m *mail, p *mailer) string {
	arrived := m.arrivals[p]
	if m.to != nil { // the next process of the addressee may get it too
		arrived = cmp.Or(arrived, m.arrivals[p.next])
	}
	inTime := !arrived.IsZero() && arrived.Sub(m.sent) <= arrivalLimit
	switch {
	case inTime && m.from.hasLeftBy(m.sent):
		return "arrived, sent after Leave"
	case inTime && p.hasLeftBy(arrived):
		return "arrived after the receiver's Leave"
	case inTime:
		return "arrived"
	}
	if excuse := c.excuse(m, p); excuse != "" {
		return excuse
	}
	if !arrived.IsZero() && m.route == byEvent {
		return "exception: gossip has skipped the member, and a push/pull has brought the event"
	}
	c.Errorf("the %v has not reached %v within %v; %d others have got it", m, p, arrivalLimit, len(m.arrivals))
	return "lost"
}

func (p *mailer) hasJoinedBy(t time.Time) bool { return !p.joined.IsZero() && !p.joined.After(t) }
func (p *mailer) hasLeftBy(t time.Time) bool   { return !p.left.IsZero() && !p.left.After(t) }

// ranOutOfTime reports whether Shutdown has taken all the time that it has for messages.
func (p *mailer) ranOutOfTime() bool { return p.stopEnded.Sub(p.shutdownBegan) >= drainLimit }

// excuse returns what explains that p has not got m, or "".
func (c *mailCluster) excuse(m *mail, p *mailer) string {
	if slices.ContainsFunc(c.faults.History, func(f *promise.Fault) bool { return m.suffers(f, p) }) {
		return "lost in a fault"
	}
	byChannel := m.route == byShortChannel || m.route == byLongChannel
	bothHadJoined := p.hasJoinedBy(p.stopBegan) && m.from.hasJoinedBy(p.stopBegan)
	if byChannel && p.hasLeftBy(time.Now()) && !bothHadJoined {
		return "exception: the receiver has left before both had joined"
	}
	senderWasLeaving := !m.from.stopBegan.IsZero() && !m.from.stopBegan.After(m.sent)
	if byChannel && senderWasLeaving && p.hasLeftBy(m.from.stopEnded) {
		return "exception: the sender was leaving too, and has missed the receiver's leave"
	}
	if m.route != byLongChannel || !c.wasQueued(m) {
		return ""
	}
	if m.from.ranOutOfTime() {
		return "limit: the sender's queue has outlasted its Shutdown"
	}
	if p.hasLeftBy(cmp.Or(m.from.stopEnded, time.Now())) {
		return "exception: the receiver has stopped while the message waited in the sender's queue"
	}
	return ""
}

// suffers reports whether f may keep m from p. The faults of other members may not.
func (m *mail) suffers(f *promise.Fault, p *mailer) bool {
	if !slices.Contains(f.Hosts, m.from.name) && !slices.Contains(f.Hosts, p.name) {
		return false
	}
	since := m.sent
	switch {
	case f.Kind == promise.Leave, f.Kind == promise.Slow:
		return false
	case f.Kind == promise.Lossy && m.route == byReliable:
		return false
	case m.to == nil:
		since = m.sent.Add(-healthyAfter)
	case !p.stopBegan.IsZero() && p.stopBegan.Before(m.sent): // the sender may have missed the leave
		since = p.stopBegan
	}
	return f.Overlaps(since, m.sent.Add(arrivalLimit))
}

// wasQueued reports whether an earlier message of its queue was still under way when m was sent.
func (c *mailCluster) wasQueued(m *mail) bool {
	return slices.ContainsFunc(c.mails[:slices.Index(c.mails, m)], func(earlier *mail) bool {
		if !earlier.accepted || earlier.route != m.route || earlier.from != m.from || earlier.to != m.to {
			return false
		}
		arrived := earlier.arrivals[m.to]
		return arrived.IsZero() || arrived.After(m.sent)
	})
}
