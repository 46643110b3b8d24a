package memberlist

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
)

// Memberlist is the membership of this node in a cluster. Create makes one; the zero
// value must not be used. All methods may be called from any goroutine at any time. The
// package documentation says which of them a delegate may call.
type Memberlist struct {
	config       *Config // the caller's, read at each use
	name         string  // Config.Name at Create
	label        []byte  // Config.Label at Create, authenticated with everything sent
	labelHeader  []byte  // header of every packet and stream, with the label; may be empty
	transport    Transport
	aware        NodeAwareTransport // transport, if it is one
	netTransport *NetTransport      // transport, if it is one
	keySource    *keySource         // nil without Config.KeySource
	created      time.Time
	log          *logs.Logger
	meter        *meter.Meter

	// mu guards this group of fields. A goroutine that holds mu does no I/O, calls no
	// callback, does not wait, and takes no other lock than events.mu and view.mu.
	mu          sync.Mutex
	swim        *core.Core
	clock       clock
	wakeup      wakeup
	waits       map[swim.Ticket]chan<- swim.Completion
	wires       map[swim.DialID]context.CancelFunc // each makes an open wire say farewell
	watches     map[swim.Watch]*Watch
	left        chan struct{} // not nil once Leave was called; closed when that call is over
	metaUpdates uint64        // how often UpdateNode has announced metadata

	reader    packetReader
	self      atomic.Pointer[Node] // never nil
	view      *view
	events    eventQueue
	messages  messageQueue
	userData  userData
	firstJoin firstJoin
	health    atomic.Int64
	joinError atomic.Pointer[string] // see Status.JoinError

	// In Unix nanoseconds.
	accused     atomic.Int64 // when this node last refuted an accusation
	unreachable atomic.Int64 // when others last seemed not to reach this node at its address

	policyChange sync.Mutex // held by SetSealPolicy, which takes mu under it

	sealer      sealer
	identity    *identity // nil without Config.Identity
	outbox      outbox
	recent      recentMessages
	streams     streamLimits
	slowQueries atomic.Uint64

	// Every goroutine is counted in loops or workers. Shutdown waits for loops (awaitLoops), but for
	// callbacks and workers only shutdownGrace, because a callback may have called Shutdown.
	//
	//	packetLoop, timerLoop, streamLoop  loops: from Create to Shutdown
	//	keyLoop                            loops: the same, with a KeySource
	//	joining.run                        loops: for each argument and address of a Join
	//	serveStream, runDial               loops, then workers: for each stream
	//	wireLoop                           wireLoops, then workers: for each open wire
	//	openStream                         workers: while the transport dials
	//	deliverNext                        workers: for each event
	//	messageLoop                        workers: while there is something to deliver
	//	notifyLoop                         workers: for each Watch with a Notify
	//	tellLater                          workers: until the program has the user data
	//	writeLoop                          workers: while packets wait for a custom transport
	//	keySource.load                     workers: while the KeySource runs
	//	signLoop                           workers: from Create to Shutdown, with an Identity
	//	reportBlocked                      loops: every blockedCheck while callbacks run
	callbacks callGate    // calls of user code in progress
	loops     wait.Gate   // goroutines that end soon after stop is closed
	wireLoops wait.Gate   // goroutines that end when their wires have said farewell
	workers   wait.Gate   // goroutines that may be inside user code
	closing   atomic.Bool // Shutdown has been called
	ctx       context.Context
	cancel    context.CancelCauseFunc // ends ctx with ErrShutdown
	stop      chan struct{}           // closed by Shutdown when the transport is down
	done      chan struct{}           // closed when Shutdown is over
}

// Members returns the alive and suspect members. Their order is random, but not a new one
// for each call. This node is among them until it leaves. The slice belongs to the
// caller. The nodes are shared and must not be modified. They never change, so call
// Members again to see changes.
//
// A change appears here only after the EventDelegate has been told of it. Members never
// waits and costs one allocation.
func (m *Memberlist) Members() []*Node { return m.view.members() }

// NumMembers returns len(Members()), in constant time and without a lock.
func (m *Memberlist) NumMembers() int { return int(m.view.count.Load()) }

// LocalNode returns this node as others know it, never nil. If this node was refused as a
// member (see Create), the result is built from the Config. After Leave its State is
// StateLeft. The result is shared and must not be modified. It never changes, so call
// LocalNode again to see changes. LocalNode takes constant time and no lock.
func (m *Memberlist) LocalNode() *Node { return m.self.Load() }

// Format prints the name of this node for every verb, because package fmt would print the
// Config with its SecretKey for some of them.
func (m *Memberlist) Format(f fmt.State, _ rune) { fmt.Fprintf(f, "memberlist %q", m.name) }

// ProtocolVersion returns the present value of Config.ProtocolVersion.
func (m *Memberlist) ProtocolVersion() uint8 { return m.config.ProtocolVersion }

// UpdateNode asks Delegate.NodeMeta for new metadata and announces it. It returns when
// the announcement has been sent as often as Config.RetransmitMult demands, or at once if
// no other member lives.
//
// After timeout it returns an error that matches ErrTimeout; a timeout of zero or less
// means no limit. The record of this node has changed in that case too, and the cluster
// is still being told. The other errors mean that nothing has changed: ErrMetaTooLarge,
// ErrNotMember, ErrLeft, an error of the AliveDelegate, and ErrShutdown if Shutdown was
// called before UpdateNode.
func (m *Memberlist) UpdateNode(timeout time.Duration) error {
	ctx, cancel := timeoutContext(timeout)
	defer cancel()
	return m.UpdateNodeContext(ctx)
}

// UpdateNodeContext is UpdateNode limited by ctx. When ctx ends the error
// matches its cause as well.
func (m *Memberlist) UpdateNodeContext(ctx context.Context) error {
	within := m.currentCallback()
	if err := m.usableAsMember(); err != nil {
		return err
	}
	for {
		m.mu.Lock()
		asked := m.metaUpdates
		m.mu.Unlock()
		meta, err := m.nodeMeta()
		if err != nil {
			return err
		}
		next := *m.self.Load()
		next.Meta, next.State = meta, StateAlive
		if err := m.approveSelf(&next); err != nil {
			return fmt.Errorf("memberlist: update refused: %w", err)
		}
		current := false
		t, done := m.begin(func(s *core.Core, now time.Time) swim.Ticket {
			// If another call has announced metadata meanwhile, meta may be out of date.
			if current = m.metaUpdates == asked; !current {
				return 0
			}
			m.metaUpdates++
			return s.UpdateMeta(now, meta)
		})
		if !current {
			continue
		}
		m.awaitEvents(ctx, within, callersPatience)
		_, err = m.await(ctx, t, done)
		return waitError(err, errUpdateTimeout)
	}
}

// Leave announces that this node leaves the cluster, so that others do not take its
// silence for a failure. It returns when a few members have confirmed the announcement,
// or when the announcement has been sent as often as Config.RetransmitMult demands, or at
// once if no other member lives.
//
// After timeout it returns an error that matches ErrTimeout; a timeout of zero or less
// means no limit. This node has left in that case too, and the cluster is still being
// told. Other errors are ErrNotMember and ErrShutdown.
//
// When Leave returns, NotifyLeave for this node has returned. The package documentation
// has the exceptions, for example when an event callback calls Leave. This node answers its
// peers until Shutdown, but cannot become a member again. A second call waits for the first
// one, no longer than timeout, and returns nil.
func (m *Memberlist) Leave(timeout time.Duration) error {
	ctx, cancel := timeoutContext(timeout)
	defer cancel()
	return m.LeaveContext(ctx)
}

// LeaveContext is Leave limited by ctx. When ctx ends the error matches its
// cause as well.
func (m *Memberlist) LeaveContext(ctx context.Context) error {
	within := m.currentCallback()
	if m.closing.Load() {
		return ErrShutdown
	}
	member, over := false, make(chan struct{})
	var earlier chan struct{}
	t, done := m.begin(func(s *core.Core, now time.Time) swim.Ticket {
		if member = s.Self() != nil; !member {
			return 0
		}
		if earlier = m.left; earlier != nil {
			return 0
		}
		m.left = over
		return s.Leave(now)
	})
	if !member {
		return ErrNotMember
	}
	if earlier != nil {
		if within != 0 && m.currentCallback() == within {
			return nil // the first call may be waiting for this very callback
		}
		select {
		case <-earlier:
		case <-ctx.Done():
		case <-m.ctx.Done():
		}
		return nil
	}
	defer close(over)
	ctx, cancel := m.bind(ctx)
	defer cancel()
	m.awaitEvents(ctx, within, callersPatience)
	_, err := m.await(ctx, t, done)
	m.mu.Lock()
	confirmed := m.swim.LeaveConfirmed()
	m.mu.Unlock()
	if !confirmed {
		// Some members that were told directly have not answered, so gossip must spread the
		// announcement. Wait until the transport has taken every copy.
		m.outbox.flush(ctx)
	}
	return waitError(err, errLeaveTimeout)
}

// Shutdown stops this node and always returns nil. When it returns, the transport is
// closed, its address is free again, and the goroutines of this Memberlist have ended,
// except for calls of the program's code that are still in progress. Shutdown waits only
// 10 ms for these, because one of them may have called it, and 0.1 s more if one of them
// holds up packets, streams or timers. It may be called more than once,
// and from callbacks (see the package documentation).
//
// Call Leave first, or others take the silence for a failure after some seconds. A program that
// restarts within that time stays a member. A process that ends without either has crashed,
// and is reported at once: see Config.RestartTolerance.
//
// No callback starts after Shutdown has returned. Other methods that are waiting return
// ErrShutdown.
func (m *Memberlist) Shutdown() error {
	if m.closing.Swap(true) {
		<-m.done
		return nil
	}
	m.callbacks.Close()
	m.events.stop()
	m.messages.stop()
	m.firstJoin.progress.Stop()
	m.cancel(ErrShutdown)
	m.wireLoops.Close()
	<-m.wireLoops.Empty() // the farewells need the transport
	// Until the transport is closed, the loops read and drop what arrives, because the
	// transport may wait for a reader.
	if m.netTransport != nil {
		m.netTransport.closeSockets()
	} else if err := m.transport.Shutdown(); err != nil {
		m.log.Write(logs.ShutdownFailed, err)
	}
	close(m.stop)
	m.loops.Close()
	m.workers.Close()
	m.awaitLoops()
	grace, cancel := context.WithTimeout(context.Background(), shutdownGrace)
	defer cancel()
	for _, g := range []*wait.Gate{&m.callbacks.Gate, &m.workers} {
		select {
		case <-g.Empty():
		case <-grace.Done():
		}
	}
	m.log.FlushSuppressed(true)
	close(m.done)
	return nil
}

// awaitLoops waits for the end of the loops, also those of a NetTransport. It gives up if a
// callback still runs after loopsGrace, because a loop may have called it.
func (m *Memberlist) awaitLoops() {
	ended := make(chan struct{})
	go func() { // ends with the last loop
		defer close(ended)
		<-m.loops.Empty()
		if m.netTransport != nil {
			m.netTransport.Shutdown()
		}
	}()
	select {
	case <-ended:
	case <-m.callbacks.Empty():
		<-ended
	case <-time.After(loopsGrace):
	}
}

// usable returns ErrShutdown or ErrLeft if this node can no longer join, update or watch.
func (m *Memberlist) usable() error {
	if m.closing.Load() {
		return ErrShutdown
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.left != nil {
		return ErrLeft
	}
	return nil
}

// usableAsMember returns the error of usable, or ErrNotMember if this node is not a member.
func (m *Memberlist) usableAsMember() error {
	if err := m.usable(); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.swim.Self() == nil {
		return ErrNotMember
	}
	return nil
}

// begin runs a step in which f begins an operation, such as a ping or a leave, for await. The ticket is
// zero when there is nothing to wait for.
func (m *Memberlist) begin(f func(s *core.Core, now time.Time) swim.Ticket) (t swim.Ticket, done <-chan swim.Completion) {
	ch := make(chan swim.Completion, 1)
	m.step(func(s *core.Core, now time.Time) {
		if t = f(s, now); t != 0 {
			m.waits[t] = ch
		}
	})
	return t, ch
}

// await waits for the end of the operation with the ticket t. It prefers a completion that has arrived
// to a ctx that has ended.
func (m *Memberlist) await(ctx context.Context, t swim.Ticket, done <-chan swim.Completion) (swim.Completion, error) {
	if t == 0 {
		return swim.Completion{}, nil
	}
	select {
	case how := <-done:
		return how, nil
	default:
	}
	select {
	case how := <-done:
		return how, nil
	case <-ctx.Done():
		m.forget(t)
		return swim.Completion{}, context.Cause(ctx)
	case <-m.ctx.Done():
		m.forget(t)
		return swim.Completion{}, ErrShutdown
	}
}

// forget drops the channel that waits for t.
func (m *Memberlist) forget(t swim.Ticket) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.waits, t)
}

// waitError returns the error of a method whose wait ended with err: timeout, joined with
// err if a cancelled ctx is the reason. Nil and ErrShutdown stay as they are.
func waitError(err, timeout error) error {
	switch {
	case err == nil || err == ErrShutdown:
		return err
	case errors.Is(err, context.DeadlineExceeded):
		return timeout
	default:
		return fmt.Errorf("%w: %w", timeout, err)
	}
}

// timeoutContext returns a context that ends after timeout; zero or less means never.
func timeoutContext(timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout <= 0 {
		return context.WithCancel(context.Background())
	}
	return context.WithTimeout(context.Background(), timeout)
}

// bind returns a context that ends with ctx or with Shutdown.
func (m *Memberlist) bind(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	unbind := context.AfterFunc(m.ctx, func() { cancel(ErrShutdown) })
	return ctx, func() {
		unbind()
		cancel(nil)
	}
}

// parseEndpoint accepts every address that the transport may understand.
func parseEndpoint(addr, name string) swim.Endpoint {
	if ap, err := netip.ParseAddrPort(addr); err == nil {
		return swim.Endpoint{Addr: netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port()), Name: name}
	}
	return swim.Endpoint{Host: addr, Name: name}
}

// nodeEndpoint returns where to reach a node. If the program has made the node itself,
// its Addr may be no IP address.
func nodeEndpoint(n *Node) swim.Endpoint {
	if ip, ok := netip.AddrFromSlice(n.Addr); ok {
		return swim.Endpoint{Addr: netip.AddrPortFrom(ip.Unmap(), n.Port), Name: n.Name}
	}
	return swim.Endpoint{Host: n.Address(), Name: n.Name}
}

// nameRequired enforces Config.RequireNodeNames.
func (m *Memberlist) nameRequired(to swim.Endpoint) error {
	if m.config.RequireNodeNames && to.Name == "" {
		return ErrNodeNameRequired
	}
	return nil
}
