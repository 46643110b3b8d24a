package resolve

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"
)

// A source returns once, so a slow part of a combined source would hold back the addresses of the
// other parts. These are therefore offered early, through the context.
//
// The functions of a program take no part in that. They may share state with each other and with
// callbacks, and may filter the addresses of a source that they wrap. So they run in turn on the
// caller's goroutine, before any offer: see CallProgram.

// Source is seeds.Source.
type Source = func(context.Context) ([]string, error)

type offerKey struct{}

// WithOffers returns a context in which Offer calls take, which must not wait.
func WithOffers(ctx context.Context, take func(args []string)) context.Context {
	return context.WithValue(ctx, offerKey{}, take)
}

// Offer passes on arguments for Join that are known before the work of ctx has ended.
func Offer(ctx context.Context, args []string) {
	if take := takerOf(ctx); take != nil && len(args) > 0 {
		take(args)
	}
}

func takerOf(ctx context.Context) func([]string) {
	take, _ := ctx.Value(offerKey{}).(func([]string))
	return take
}

// Independent marks a source that calls no source of the program, and so may run beside others.
func Independent(source Source) Source { return independent(source).ask }

type independent Source

func (source independent) ask(ctx context.Context) ([]string, error) { return source(ctx) }

// OfProgram reports whether source is from neither Independent nor Combine.
func OfProgram(source Source) bool {
	return !isIndependent(source) && !isCombined(source)
}

func isIndependent(source Source) bool { return sameCode(source, Independent(nil)) }

func isCombined(source Source) bool { return sameCode(source, Combine(nil)) }

// sameCode reports whether a and b are values of one method.
func sameCode(a, b Source) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}

// Combine returns a source with the addresses of all parts in their order, each once, and with
// their errors. The parts run in turn or, if the context takes offers, at the same time.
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

// partsRequest asks a combined source for its parts, because a function has no fields.
type partsRequest struct {
	context.Context
	parts []Source
}

// CallProgram calls the functions of the program within source. It returns a source that completes
// this one answer without them, and so may get a context that takes offers.
func CallProgram(ctx context.Context, source Source) Source {
	if isIndependent(source) {
		return source
	}
	return start(ctx, source)
}

// start returns a source that waits for the answer of source. An independent part begins at once,
// because a later function of the program may use up all the time of ctx.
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

// call copies the answer of source, because the next one may use the same buffer.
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
