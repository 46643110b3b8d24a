package hooks

import (
	"slices"
	"time"
)

// Backlog returns how many events wait for handlers, and the longest time for which a queue with
// waiting events has not moved.
func (r *Runner) Backlog() (events int, stalled time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	queues := []*queue{r.serf}
	for _, w := range r.workers {
		queues = append(queues, w.events, w.queries)
	}
	for _, q := range slices.DeleteFunc(queues, func(q *queue) bool { return q == nil }) {
		q.mu.Lock()
		if n := len(q.urgent) + len(q.normal); n > 0 {
			events += n
			stalled = max(stalled, time.Since(q.movedAt))
		}
		q.mu.Unlock()
	}
	return events, stalled
}
