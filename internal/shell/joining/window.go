package joining

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/wait"
)

// Join exchanges small states in parallel, and large ones one at a time. Large states share the
// link, so together they could outlast TCPTimeout where each alone would not. And each needs
// several times its size in memory.
//
// Only an exchange shows how large the states are. So with a Delegate, Join starts slowly, as TCP
// does: its window has room for one exchange, and doubles whenever one ends or stalls. After the
// first large state it has room for one again, until Join returns.
//
// Silent and frozen seeds must not fill the window. So once an address has had to wait, Join pings
// all addresses in parallel, and only those that have answered count or get a turn.

const (
	// joinParallel is the full size of the window. With many more, a node would send its state
	// hundreds of times at once.
	joinParallel = 8

	// stallTime is how long an exchange may take before the window grows, and how long an address
	// waits for a window of the full size before the pings begin.
	stallTime = 500 * time.Millisecond

	// pingDelay is how long an address waits for a smaller window before the pings begin. It waits
	// as long again before its own ping, so that the exchanges in progress can prove first that they
	// count. A join on a LAN usually needs no ping.
	pingDelay = 20 * time.Millisecond
)

// window decides which addresses of one Join may exchange states.
type window struct {
	hasState bool
	pinging  chan struct{} // closed when the pings begin

	mu    sync.Mutex // leaf lock
	turns []*turn    // in the order of the addresses
	size  int
	large bool // a large state was seen
	pings bool // pinging is closed
}

// turn is an address in the window, or waiting for it. window.mu guards it.
type turn struct {
	begun    chan struct{} // closed when running is set
	running  bool
	answered bool
}

func newWindow(hasState bool) *window {
	w := &window{hasState: hasState, pinging: make(chan struct{}), size: joinParallel}
	if hasState {
		w.size = 1
	}
	return w
}

// change calls f under the lock, and then begins the turns for which there is room.
func (w *window) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	counts := func(t *turn) bool { return t.answered || !w.pings }
	room := w.size
	for _, t := range w.turns {
		if t.running && counts(t) {
			room--
		}
	}
	for _, t := range w.turns {
		if room > 0 && !t.running && counts(t) {
			room--
			t.running = true
			close(t.begun)
		}
	}
}

// add appends an address. The caller must call run, and then leave.
func (w *window) add() *turn {
	t := &turn{begun: make(chan struct{})}
	w.change(func() { w.turns = append(w.turns, t) })
	return t
}

func (w *window) leave(t *turn) {
	w.change(func() {
		w.turns = slices.DeleteFunc(w.turns, func(other *turn) bool { return other == t })
		if t.running {
			w.grow()
		}
	})
}

// grow doubles the window, unless the states are large. The caller holds w.mu.
func (w *window) grow() {
	if !w.large {
		w.size = min(2*w.size, joinParallel)
	}
}

// observeLarge records that a large state has begun to travel.
func (w *window) observeLarge() {
	if w.hasState {
		w.change(func() {
			w.large = true
			w.size = 1
		})
	}
}

// run calls exchange in t's turn, and returns its error. If ping fails before that turn, run
// returns that error instead.
func (w *window) run(ctx context.Context, t *turn, ping func(context.Context) error, exchange func() error) error {
	var pinger sync.WaitGroup
	defer pinger.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pinger.Go(func() {
		if err := w.check(ctx, t, ping); err != nil {
			cancel(err)
		}
	})
	if err := w.await(ctx, t); err != nil {
		return err
	}
	// A seed that answers pings may still hang in LocalState.
	stalled := time.AfterFunc(stallTime, func() { w.change(w.grow) })
	defer stalled.Stop()
	return exchange()
}

// await waits for t's turn, and begins the pings if that takes long.
func (w *window) await(ctx context.Context, t *turn) error {
	soon := time.After(pingDelay)
	late := time.After(stallTime)
	for {
		select {
		case <-t.begun:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-soon:
			w.change(func() {
				if w.size < joinParallel {
					w.beginPings()
				}
			})
		case <-late:
			w.change(w.beginPings)
		}
	}
}

// beginPings makes all addresses prove that they answer. The caller holds w.mu.
func (w *window) beginPings() {
	if !w.pings {
		w.pings = true
		close(w.pinging)
	}
}

// check pings t's address once the pings have begun, and records an answer. It ends with ctx at the
// latest.
func (w *window) check(ctx context.Context, t *turn, ping func(context.Context) error) error {
	select {
	case <-w.pinging:
	case <-ctx.Done():
		return nil
	}
	select {
	case <-t.begun:
	default:
		wait.Sleep(ctx, pingDelay)
	}
	err := ping(ctx)
	if err == nil {
		w.change(func() { t.answered = true })
	}
	return err
}
