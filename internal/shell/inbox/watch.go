package inbox

import (
	"context"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

const maxWatchEvents = 16

// Watch queues the events of one Memberlist.Watch until its Notify callback takes them.
type Watch struct {
	life  *life.Life
	wake  chan struct{} // has a value when there are new events
	calls wait.Gate     // tracks the running callback

	mu     sync.Mutex // leaf lock
	events wait.Queue[swim.WatchEvent]
}

// NewWatch returns an empty queue.
func NewWatch(l *life.Life) *Watch { return &Watch{life: l, wake: make(chan struct{}, 1)} }

// Push queues an event for Notify. If the queue is full, it drops the two oldest events.
func (w *Watch) Push(e swim.WatchEvent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.events.Len() == maxWatchEvents {
		w.events.Pop()
		w.events.Pop()
	}
	w.events.Push(e)
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

func (w *Watch) pop() (e swim.WatchEvent, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.events.Len() == 0 {
		return e, false
	}
	return w.events.Pop(), true
}

// Notify delivers the events until ctx ends. Memberlist.Watch starts it as a worker.
func (w *Watch) Notify(ctx context.Context, notify func(swim.WatchEvent)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.wake:
		}
		for e, ok := w.pop(); ok && w.calls.Enter(); e, ok = w.pop() {
			w.life.Call("WatchConfig.Notify", e.Node, time.Now(), func() { notify(e) })
			w.calls.Leave()
		}
	}
}

// Close prevents further callbacks from starting. It must not be called twice.
func (w *Watch) Close() { w.calls.Close() }

// Await waits after Close for the running callback, but only for life.Grace.
func (w *Watch) Await() {
	select {
	case <-w.calls.Empty():
	case <-time.After(life.Grace):
	}
}
