package wait

import (
	"maps"
	"slices"
	"sync"
)

// Latest passes values to one reader, and never blocks the writer. A value replaces the one with the same key that has
// not been taken yet, so a slow reader costs one value for each key.
type Latest[V any] struct {
	mu     sync.Mutex // leaf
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

// Ready has an element after each Put. Take may have got that value already.
func (l *Latest[V]) Ready() <-chan struct{} { return l.ready }

// Take removes the values, and returns them in no order.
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
