package resolve

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"
)

// A seed source returns all its addresses at once, so one slow part of a combined source would
// delay the addresses of the other parts. To avoid that, the parts run concurrently, and each
// offers its addresses early through a callback in the context.
//
// Sources that the program has written are not run like that. They may share state with each other
// and with callbacks, and may filter the addresses of a source that they wrap. So CallProgram runs
// them one after another on the caller's goroutine, before anything is offered.

// Source is seeds.Source.
type Source = func(context.Context) ([]string, error)

type offerKey struct{}

// WithOffers returns a context in which Offer calls take. take must not block.
func WithOffers(ctx context.Context, take func(args []string)) context.Context {
	return context.WithValue(ctx, offerKey{}, take)
}

// Offer passes arguments for Join to the callback of WithOffers, if ctx has one, so that joining
// can start before the whole source has returned.
func Offer(ctx context.Context, args []string) {
	if take := takerOf(ctx); take != nil && len(args) > 0 {
		take(args)
	}
}

func takerOf(ctx context.Context) func([]string) {
	take, _ := ctx.Value(offerKey{}).(func([]string))
	return take
}

// Independent marks a source as safe to run concurrently with others, because it calls no source
// that the program has written.
func Independent(source Source) Source { return independent(source).ask }

type independent Source

func (source independent) ask(ctx context.Context) ([]string, error) { return source(ctx) }

// OfProgram reports whether the program has written source: it comes from neither Independent nor
// Combine.
func OfProgram(source Source) bool {
	return !isIndependent(source) && !isCombined(source)
}

func isIndependent(source Source) bool { return sameCode(source, Independent(nil)) }

func isCombined(source Source) bool { return sameCode(source, Combine(nil)) }

// sameCode reports whether a and b are method values of the same method.
func sameCode(a, b Source) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}

// Combine returns a source that yields the addresses of all parts, in order and without duplicates,
// and joins their errors. The parts run concurrently if the context is from WithOffers, and
// otherwise one after another.
func Combine(parts []Source) Source { return combined(parts).ask }

type combined []Source

func (parts combined) ask(ctx context.Context) ([]string, error) {
	if request, ok := ctx.(*partsRequest); ok {
		request.parts = parts
		return nil, nil
	}
	found := make([][]string, len(parts))
	errs := make([]error, len(parts))
	var parallel sync.WaitGroup
	for i, part := range parts {
		ask := func() {
			found[i], errs[i] = call(ctx, part)
			Offer(ctx, found[i])
		}
		if takerOf(ctx) == nil {
			ask()
		} else {
			parallel.Go(ask)
		}
	}
	parallel.Wait()
	return union(found), errors.Join(errs...)
}

// partsRequest is a special context that makes a combined source store its parts here instead of
// running them. A Source is a function, so its parts cannot be read directly.
type partsRequest struct {
	context.Context
	parts []Source
}

// CallProgram runs the parts of source that the program has written. It returns a source, for one
// call, that reuses their results and adds those of the other parts. That source is safe to call
// with a context from WithOffers.
func CallProgram(ctx context.Context, source Source) Source {
	if isIndependent(source) {
		return source
	}
	return start(ctx, source)
}

// start begins to run source, and returns a source that waits for the result. Independent parts
// start at once in the background. Otherwise a slow source that the program has written could use
// up the time of ctx before they run.
func start(ctx context.Context, source Source) Source {
	if isCombined(source) {
		request := &partsRequest{Context: ctx}
		source(request)
		started := make([]Source, len(request.parts))
		for i, part := range request.parts {
			started[i] = start(ctx, part)
		}
		return Combine(started)
	}
	var found []string
	var err error
	var running sync.WaitGroup
	if isIndependent(source) {
		running.Go(func() { found, err = source(ctx) })
	} else {
		found, err = call(ctx, source)
	}
	return func(context.Context) ([]string, error) {
		running.Wait()
		return found, err
	}
}

// call runs source and copies its result, because the next call may reuse the same slice.
func call(ctx context.Context, source Source) ([]string, error) {
	found, err := source(ctx)
	return slices.Clone(found), err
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
