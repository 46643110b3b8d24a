package memberlist

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
)

// Pings that the program asks for: Ping, and those of Between, PeerProbes and Readiness. They make no
// member a suspect.

// Ping sends one ping to addr and returns the round trip time. Only a node of the given
// name answers; with an empty name any node does. Without an answer, Ping returns a
// NoPingResponseError after Config.ProbeTimeout, or after Config.ProbeInterval if that is
// shorter and not zero. Ping has no other effect: the node is not suspected, and the
// PingDelegate is not told.
func (m *Memberlist) Ping(node string, addr net.Addr) (time.Duration, error) {
	return m.PingContext(context.Background(), node, addr)
}

// PingContext is Ping limited by ctx as well.
func (m *Memberlist) PingContext(ctx context.Context, node string, addr net.Addr) (time.Duration, error) {
	if addr == nil {
		return 0, errors.New("memberlist: no address to ping")
	}
	if m.closing.Load() {
		return 0, ErrShutdown
	}
	to := parseEndpoint(addr.String(), node)
	if err := m.nameRequired(to); err != nil {
		return 0, err
	}
	done := make(chan swim.Completion, 1)
	var t swim.Ticket
	err := m.stepDirect(func(s *core.Core, now time.Time) {
		if t = s.Ping(now, to); t != 0 {
			m.waits[t] = done
		}
	})
	if err != nil {
		m.forget(t)
		return 0, fmt.Errorf("memberlist: failed to ping %s: %w", to.String(), err)
	}
	if t == 0 {
		return 0, errPingsInProgress
	}
	how, err := m.await(ctx, t, done)
	if err != nil {
		return 0, err
	}
	if !how.OK {
		return 0, NoPingResponseError{node}
	}
	return how.RTT, nil
}

// find returns a member to ping, which may be dead or have left.
func (m *Memberlist) find(name string) (*swim.Node, error) {
	if m.closing.Load() {
		return nil, ErrShutdown
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if n := m.swim.Find(name); n != nil {
		return n, nil
	}
	return nil, fmt.Errorf("%w: %q", ErrUnknownMember, name)
}

// pingFunc makes the core send a ping. It runs under the lock.
type pingFunc func(*core.Core, time.Time) swim.Ticket

var errPingsInProgress = errors.New("memberlist: too many pings in progress")

// measure sends a ping and waits until it is answered or has timed out.
func (m *Memberlist) measure(ctx context.Context, ping pingFunc) (swim.Completion, error) {
	t, done := m.begin(ping)
	if t == 0 {
		return swim.Completion{}, errPingsInProgress
	}
	return m.await(ctx, t, done)
}

// measureAll sends the pings with a pause between them, and waits until each is answered or has timed out.
func (m *Memberlist) measureAll(ctx context.Context, pings []pingFunc, pause time.Duration) ([]swim.Completion, error) {
	ctx, cancel := m.bind(ctx)
	defer cancel()
	ends, errs := make([]swim.Completion, len(pings)), make([]error, len(pings))
	var waits sync.WaitGroup
	began := time.Now()
	for i, ping := range pings {
		if !wait.Sleep(ctx, time.Until(began.Add(time.Duration(i)*pause))) {
			errs[i] = context.Cause(ctx)
			break
		}
		waits.Go(func() { ends[i], errs[i] = m.measure(ctx, ping) })
	}
	waits.Wait()
	return ends, cmp.Or(errs...)
}
