package driver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
)

// An Operation starts something in the core that takes time, such as a ping or a leave. It runs
// inside a step, and returns a ticket to wait for, or zero if there is nothing to wait for.
type Operation func(*core.Core, time.Time) swim.Ticket

// Begin runs f in a step. Pass the results to Await to wait for the end of the operation.
func (d *Driver) Begin(f Operation) (t swim.Ticket, done <-chan swim.Completion) {
	t, done, _ = d.start(f, false)
	return t, done
}

// BeginDirect is like Begin, but waits until the transport has taken the packets. If it returns an
// error, the caller must not call Await.
func (d *Driver) BeginDirect(f Operation) (t swim.Ticket, done <-chan swim.Completion, err error) {
	t, done, err = d.start(f, true)
	if err != nil {
		d.forget(t)
	}
	return t, done, err
}

func (d *Driver) start(f Operation, direct bool) (t swim.Ticket, done <-chan swim.Completion, err error) {
	ch := make(chan swim.Completion, 1)
	err = d.run(func(s *core.Core, now time.Time) {
		t = f(s, now)
		if t != 0 {
			d.waits[t] = ch
		}
	}, direct)
	return t, ch, err
}

// Await waits for the end of the operation with the ticket t. If the operation has already
// completed, Await returns its result even if ctx has ended.
func (d *Driver) Await(ctx context.Context, t swim.Ticket, done <-chan swim.Completion) (swim.Completion, error) {
	if t == 0 {
		return swim.Completion{}, nil
	}
	if len(done) > 0 {
		return <-done, nil
	}
	select {
	case how := <-done:
		return how, nil
	case <-ctx.Done():
		d.forget(t)
		return swim.Completion{}, context.Cause(ctx)
	case <-d.life.Context().Done():
		d.forget(t)
		return swim.Completion{}, reason.ErrShutdown
	}
}

// Waits returns the number of operations that callers are waiting for.
func (d *Driver) Waits() int { return Get(d, func(*core.Core) int { return len(d.waits) }) }

// forget drops the channel that waits for t.
func (d *Driver) forget(t swim.Ticket) { d.Read(func(*core.Core) { delete(d.waits, t) }) }

// ErrPingsInProgress is returned if the core refuses to start another ping.
var ErrPingsInProgress = errors.New("memberlist: too many pings in progress")

// Measure sends a ping and waits until it is answered or has timed out.
func (d *Driver) Measure(ctx context.Context, ping Operation) (swim.Completion, error) {
	t, done := d.Begin(ping)
	if t == 0 {
		return swim.Completion{}, ErrPingsInProgress
	}
	return d.Await(ctx, t, done)
}

// MeasureAll starts the pings gap apart, and waits until each is answered or has timed out.
func (d *Driver) MeasureAll(ctx context.Context, pings []Operation, gap time.Duration) ([]swim.Completion, error) {
	ctx, cancel := d.life.Bind(ctx)
	defer cancel()
	ends := make([]swim.Completion, len(pings))
	errs := make([]error, len(pings))
	var waits sync.WaitGroup
	began := time.Now()
	for i, ping := range pings {
		if !wait.Sleep(ctx, time.Until(began.Add(time.Duration(i)*gap))) {
			errs[i] = context.Cause(ctx)
			break
		}
		waits.Go(func() { ends[i], errs[i] = d.Measure(ctx, ping) })
	}
	waits.Wait()
	return ends, cmp.Or(errs...)
}

// Find returns the member with this name as the target of a ping, even if it is dead or has left.
func (d *Driver) Find(name string) (*swim.Node, error) {
	if d.life.Closing() {
		return nil, reason.ErrShutdown
	}
	if n := Get(d, func(c *core.Core) *swim.Node { return c.Find(name) }); n != nil {
		return n, nil
	}
	return nil, fmt.Errorf("%w: %q", swim.ErrUnknownMember, name)
}
