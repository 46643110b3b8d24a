package hooks

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBacklogTellsAStalledHandlerFromABusyOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &Runner{serf: newQueue(maxQueue)}
		time.Sleep(time.Hour)
		for range 3 {
			r.serf.push(new(Event))
			time.Sleep(time.Minute)
		}
		if events, stalled := r.Backlog(); events != 3 || stalled != 3*time.Minute {
			t.Errorf("%d events for %v", events, stalled)
		}
		r.serf.next()
		if events, stalled := r.Backlog(); events != 2 || stalled != 0 {
			t.Errorf("after one was taken: %d events for %v", events, stalled)
		}
	})
}

func TestBacklogCountsEachHandlerButNoEmptyQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &worker{events: newQueue(1), queries: newQueue(1)}
		w.events.push(new(Event))
		if events, stalled := (&Runner{workers: map[string]*worker{"": w}}).Backlog(); events != 1 || stalled != 0 {
			t.Errorf("%d events for %v", events, stalled)
		}
	})
}
