package wait

import (
	"maps"
	"slices"
	"sync"
)

// Latest passes values to one reader without ever blocking the writer. A new value replaces an
// unread one with the same key, so a slow reader holds at most one value per key in memory.
type Latest[V any] struct {
	mu     sync.Mutex // no other lock is taken under it
	values map[string]V
	ready  chan struct{}
}

// NewLatest returns an empty Latest.
func NewLatest[V any]() *Latest[V] { return &Latest[V]{ready: make(chan struct{}, 1)} }

// Put adds or replaces the value of a key.
func (l *Latest[V]) Put(key string, value V) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.values == nil {
		l.values = map[string]V{}
	}
	l.values[key] = value
	select {
	case l.ready <- struct{}{}:
	default:
	}
}

// Ready returns a channel that is signalled after each Put. Take may still return nothing, if an
// earlier Take has already got the value.
func (l *Latest[V]) Ready() <-chan struct{} { return l.ready }

// Take removes all values, and returns them in no particular order.
func (l *Latest[V]) Take() []V {
	l.mu.Lock()
	values := l.values
	l.values = nil
	l.mu.Unlock()
	if values == nil {
		return nil
	}
	return slices.Collect(maps.Values(values))
}
