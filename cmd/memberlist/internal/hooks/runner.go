// Package hooks calls the agent's scripts and webhooks when something happens in the cluster.
//
//	handler.go             what to call, and for which events
//	event.go               what it is told: environment, standard input, JSON
//	runner.go              a queue for each handler
//	script.go, webhook.go  one call
package hooks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/serf"
)

const (
	// maxQueue is how many events wait for one handler. A further one pushes the oldest out, but see worker.push.
	maxQueue = 1024

	// queryProcesses is how many queries a script answers at a time, beside its one process for other events. Queries
	// have a queue of their own, because they have a deadline and no order.
	queryProcesses = 3
)

// Settings are what a Runner can change while it runs.
type Settings struct {
	Handlers   []Handler
	Timeout    time.Duration // of a script
	Env        []string      // NAME=VALUE, added to the environment of scripts
	WebhookKey []byte        // empty: no signature
}

// Runner calls handlers. Its methods may be called from any goroutine, and only Close waits.
type Runner struct {
	log       *slog.Logger
	transport http.RoundTripper
	grace     time.Duration // from TERM to KILL

	ctx    context.Context // ends the calls that are under way
	cancel context.CancelFunc
	loops  sync.WaitGroup // callLoop

	mu       sync.Mutex
	settings Settings
	workers  map[string]*worker // by Handler.text; nil after Close
}

// worker has the queues of one handler. They are filled and closed under Runner.mu.
type worker struct {
	Handler
	events, queries chan *Event
	number          atomic.Int64 // its place in Settings.Handlers, from 1; 0 when it was removed
	dropped         atomic.Int64 // since the last line in the log
	alerts          atomic.Int64 // waiting events other than user events and queries
}

// New returns a Runner without handlers.
func New(log *slog.Logger) *Runner {
	r := &Runner{log: log, transport: http.DefaultTransport, grace: 5 * time.Second, workers: map[string]*worker{}}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	for _, result := range []string{"ok", "failed", "dropped"} {
		count(result, 0)
	}
	return r
}

func count(result string, n float32) {
	metrics.IncrCounterWithLabels([]string{"memberlist", "handler", "events_total"}, n, []metrics.Label{{Name: "result", Value: result}})
}

// Set replaces the settings. An unchanged handler keeps its queue. A removed handler finishes only its current call.
func (r *Runner) Set(s Settings) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.workers == nil {
		return
	}
	r.settings = s
	numbers := map[string]int64{}
	for i, h := range s.Handlers {
		if numbers[h.text] = int64(i + 1); r.workers[h.text] == nil {
			r.workers[h.text] = r.start(h)
		}
	}
	for text, w := range r.workers {
		if w.number.Store(numbers[text]); numbers[text] == 0 {
			w.close()
			delete(r.workers, text)
		}
	}
}

func (r *Runner) start(h Handler) *worker {
	w := &worker{Handler: h, events: make(chan *Event, maxQueue), queries: make(chan *Event, maxQueue)}
	r.loops.Go(func() { r.callLoop(w, w.events) })
	for range queryProcesses {
		r.loops.Go(func() { r.callLoop(w, w.queries) })
	}
	return w
}

func (w *worker) close() {
	close(w.events)
	close(w.queries)
}

// Handle queues an event for each handler that wants it. self and tags are those of this node.
func (r *Runner) Handle(e Event, self string, tags map[string]string) {
	e.Observer, e.ownTags = self, tags
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.workers {
		if w.filter.Matches(e.Kind, e.Topic) && w.push(&e) {
			w.dropped.Add(1)
			count("dropped", 1)
		}
	}
}

// push queues e, and reports whether an event was dropped. That is the oldest one, or e itself if it is
// a message and an alert waits, because a flood of messages must not hide a failure.
func (w *worker) push(e *Event) (dropped bool) {
	queue := w.events
	if e.query != nil && w.command != nil {
		queue = w.queries
	}
	if len(queue) == maxQueue {
		if queue == w.events && e.isMessage() && w.alerts.Load() > 0 {
			return true
		}
		select {
		case oldest := <-queue:
			w.countAlert(oldest, -1)
			dropped = true
		default:
		}
	}
	w.countAlert(e, 1)
	queue <- e
	return dropped
}

func (w *worker) countAlert(e *Event, n int64) {
	if !e.isMessage() {
		w.alerts.Add(n)
	}
}

// callLoop ends when its queue is closed and empty.
func (r *Runner) callLoop(w *worker, queue chan *Event) {
	for e := range queue {
		w.countAlert(e, -1)
		number := w.number.Load()
		if number == 0 || r.ctx.Err() != nil || queue == w.queries && expired(e.query.Deadline()) {
			count("dropped", 1)
			continue
		}
		name := fmt.Sprintf("#%d %v", number, w.Handler)
		if n := w.dropped.Swap(0); n > 0 {
			r.log.Warn("handler is too slow, and has missed events", "handler", name, "events", n)
		}
		if output, err := r.call(w.Handler, e); err != nil {
			count("failed", 1)
			r.log.Error("handler has failed", "handler", name, "event", e.Kind, "err", err, "output", string(output))
		} else {
			count("ok", 1)
		}
	}
}

// expired is false for the zero deadline of a query that another handler has answered.
func expired(deadline time.Time) bool { return !deadline.IsZero() && time.Now().After(deadline) }

func (r *Runner) call(h Handler, e *Event) (output []byte, err error) {
	r.mu.Lock()
	s := r.settings
	r.mu.Unlock()
	if h.webhook != nil {
		return nil, r.post(h.webhook, e.json(), s.WebhookKey)
	}
	if output, err = r.run(h.command, e, s); err == nil && e.query != nil && len(output) > 0 {
		if err = e.query.Respond(output); errors.Is(err, serf.ErrResponded) { // the first answer counts
			err = nil
		}
	}
	return output, err
}

// Close lets the handlers work on their queues until patience has passed. Then it stops them as after a timeout, and
// waits until they have ended.
func (r *Runner) Close(patience time.Duration) {
	r.mu.Lock()
	for _, w := range r.workers {
		w.close()
	}
	r.workers = nil
	r.mu.Unlock()
	defer time.AfterFunc(patience, r.cancel).Stop()
	r.loops.Wait()
}
