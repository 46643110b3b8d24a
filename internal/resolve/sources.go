package resolve

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"
)

// A source returns once, so a slow part of a combined source would hold back the addresses of the
// other parts. These are therefore offered early, through the context. No offer passes a function
// of the program, which may wrap a combined source in order to filter or rewrite its addresses.

// Source is seeds.Source.
type Source = func(context.Context) ([]string, error)

type offerKey struct{}

// WithOffers returns a context in which Offer calls take, which must not wait. Nil ends the offers.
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

// Independent marks a source that runs no code of the program, and so may run beside others.
// The sources of a program may share state, so they always run in turn.
func Independent(source Source) Source { return independent(source).ask }

type independent Source

func (source independent) ask(ctx context.Context) ([]string, error) { return source(ctx) }

// OfProgram reports whether source is from neither Independent nor Combine.
func OfProgram(source Source) bool {
	return callsProgram(source) && !sameCode(source, combined(nil).ask)
}

func callsProgram(source Source) bool { return !sameCode(source, Independent(nil)) }

// sameCode reports whether a and b are values of one method.
func sameCode(a, b Source) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}

// Combine returns a source with the addresses of all parts in their order, each once, and with
// their errors. If its context takes offers, the independent parts run at the same time.
func Combine(parts []Source) Source {
	if slices.ContainsFunc(parts, callsProgram) {
		return combined(parts).ask
	}
	return Independent(combined(parts).ask)
}

type combined []Source

func (parts combined) ask(ctx context.Context) ([]string, error) {
	found := make([][]string, len(parts))
	errs := make([]error, len(parts))
	var parallel sync.WaitGroup
	var inTurn []int
	for i, part := range parts {
		if callsProgram(part) || takerOf(ctx) == nil {
			inTurn = append(inTurn, i)
		} else {
			parallel.Go(func() { found[i], errs[i] = askPart(ctx, part) })
		}
	}
	for _, i := range inTurn {
		found[i], errs[i] = askPart(ctx, parts[i])
	}
	parallel.Wait()
	return union(found), errors.Join(errs...)
}

// askPart calls one part of a combined source, and offers its addresses.
func askPart(ctx context.Context, part Source) ([]string, error) {
	inner := ctx
	if OfProgram(part) {
		inner = WithOffers(ctx, nil)
	}
	found, err := part(inner)
	found = slices.Clone(found) // the next part may use the same buffer
	Offer(ctx, found)
	return found, err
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
