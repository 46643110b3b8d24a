package resolve

import (
	"context"
	"errors"
	"sync"
	"time"
)

// A source returns once, so a slow part of a combined source would hold back the addresses of the
// other parts. An Asker therefore lets Combine return early with new addresses, and then calls the
// source again. The addresses take no side channel, because a program may wrap a combined source
// in order to filter or rewrite them.

const (
	// Patience is how long addresses that are known wait for those that are not known yet.
	Patience = 250 * time.Millisecond

	// maxEarly bounds the calls of one Ask that may return early.
	maxEarly = 3
)

// ErrEarly is in the error of a combined source that has not waited for all its parts.
var ErrEarly = errors.New("some sources of seeds have not answered yet")

// Source is seeds.Source.
type Source = func(context.Context) ([]string, error)

// Asker calls a source again and again. The zero value is ready for use, by one goroutine.
type Asker struct {
	seen map[string]bool // what the parts have returned in the last call
}

// Ask returns the complete answer of source. Before that, it may pass partial answers to early.
func (a *Asker) Ask(ctx context.Context, source Source, early func([]string)) ([]string, error) {
	for n := 0; ; n++ {
		c := &call{mayEndEarly: n < maxEarly, before: a.seen, seen: map[string]bool{}}
		found, err := source(context.WithValue(ctx, callKey{}, c))
		var endedEarly bool
		a.seen, endedEarly = c.close()
		if !endedEarly || ctx.Err() != nil {
			return found, err
		}
		early(found)
	}
}

type callKey struct{}

// call is one call of a source by an Asker. Nested calls of Combine share it.
type call struct {
	mayEndEarly bool
	before      map[string]bool

	mu         sync.Mutex
	seen       map[string]bool // nil after close, because a source may keep its context
	endedEarly bool
}

// note takes the answer of a part, and reports whether that is a reason to return early.
func (c *call) note(found []string) (urgent bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen == nil {
		return false
	}
	for _, address := range found {
		c.seen[address] = true
		urgent = urgent || !c.before[address]
	}
	return urgent && c.mayEndEarly
}

func (c *call) endEarly() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endedEarly = true
}

func (c *call) close() (seen map[string]bool, endedEarly bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	seen, c.seen = c.seen, nil
	return seen, c.endedEarly
}

// Combine calls all parts at once. It returns their addresses in the order of the parts, each once,
// and their errors. No part runs any longer when Combine returns.
func Combine(ctx context.Context, parts []Source) ([]string, error) {
	c, asked := ctx.Value(callKey{}).(*call)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found := make([][]string, len(parts))
	errs := make([]error, len(parts))
	done := make(chan int, len(parts))
	for i, part := range parts {
		go func() {
			defer func() { done <- i }()
			found[i], errs[i] = part(ctx)
		}()
	}
	var overdue <-chan time.Time
	var early error
	for running := len(parts); running > 0; {
		select {
		case i := <-done:
			running--
			if asked && c.note(found[i]) && overdue == nil {
				overdue = time.After(Patience)
			}
		case <-overdue:
			early = ErrEarly
			c.endEarly()
			cancel()
		}
	}
	return union(found), errors.Join(append(errs, early)...)
}

func union(lists [][]string) (all []string) {
	seen := map[string]bool{}
	for _, list := range lists {
		for _, address := range list {
			if !seen[address] {
				seen[address] = true
				all = append(all, address)
			}
		}
	}
	return all
}
