package resolve

import (
	"context"
	"errors"
	"reflect"
	"slices"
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

// PartsError has the errors of a combined source. The addresses that come with it are usable.
type PartsError struct{ errs []error }

// Error has one line for each error.
func (e *PartsError) Error() string { return errors.Join(e.errs...).Error() }

// Unwrap returns the errors.
func (e *PartsError) Unwrap() []error { return e.errs }

// Source is seeds.Source.
type Source = func(context.Context) ([]string, error)

// Independent marks a source of this library, which may run beside others. The sources of a
// program may share state, so they always run in turn.
func Independent(source Source) Source { return independent{source}.ask }

type independent struct{ source Source }

func (i independent) ask(ctx context.Context) ([]string, error) { return i.source(ctx) }

// OfProgram reports whether source is not from Independent, whose results all have the same code.
func OfProgram(source Source) bool {
	return reflect.ValueOf(source).Pointer() != reflect.ValueOf(Independent(nil)).Pointer()
}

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

// Combine returns the addresses of all parts in their order, each once, and their errors. For an
// Asker, independent parts run at once. No part runs after Combine has returned.
func Combine(ctx context.Context, parts []Source) ([]string, error) {
	found := make([][]string, len(parts))
	errs := make([]error, len(parts))
	ask := func(ctx context.Context, i int) []string {
		found[i], errs[i] = parts[i](ctx)
		found[i] = slices.Clone(found[i]) // the next part may use the same buffer
		return found[i]
	}
	if c, asked := ctx.Value(callKey{}).(*call); asked {
		early := c.run(ctx, parts, ask)
		errs = append(errs, early)
	} else {
		for i := range parts {
			ask(ctx, i)
		}
	}
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) > 0 {
		return union(found), &PartsError{errs}
	}
	return union(found), nil
}

// run calls ask for each part, and returns ErrEarly if it has cancelled some of these calls.
func (c *call) run(ctx context.Context, parts []Source, ask func(context.Context, int) []string) (early error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan []string, len(parts))
	var inTurn []int
	for i, part := range parts {
		if OfProgram(part) {
			inTurn = append(inTurn, i)
		} else {
			go func() { done <- ask(ctx, i) }()
		}
	}
	go func() {
		for _, i := range inTurn {
			done <- ask(ctx, i)
		}
	}()
	var overdue <-chan time.Time
	for ended := 0; ended < len(parts); {
		select {
		case found := <-done:
			ended++
			if c.note(found) && overdue == nil {
				overdue = time.After(Patience)
			}
		case <-overdue:
			early = ErrEarly
			c.endEarly()
			cancel()
		}
	}
	return early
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
