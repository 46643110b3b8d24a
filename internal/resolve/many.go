package resolve

import (
	"context"
	"net"
	"slices"
	"sync"
)

// Parallel is how many host names one caller looks up at a time. Each may need two sockets.
const Parallel = 32

// Slots is a semaphore that limits the concurrent look-ups of host names.
type Slots chan struct{}

// NewSlots returns Slots for Parallel look-ups.
func NewSlots() Slots { return make(Slots, Parallel) }

// Each calls lookUp for every argument, and waits for all calls. Host names are looked up
// concurrently, one per slot. IP addresses are handled first, and need no slot.
func (slots Slots) Each(args []string, lookUp func(i int, arg string)) {
	var names []int
	for i, arg := range args {
		if IsName(arg) {
			names = append(names, i)
		} else {
			lookUp(i, arg)
		}
	}
	var calls sync.WaitGroup
	for _, i := range names {
		slots <- struct{}{}
		calls.Go(func() {
			lookUp(i, args[i])
			<-slots
		})
	}
	calls.Wait()
}

type slotsKey struct{}

// WithLookupLimit returns a context that lets at most Parallel ByLookup sources run at a time.
func WithLookupLimit(ctx context.Context) context.Context {
	return context.WithValue(ctx, slotsKey{}, NewSlots())
}

// ByLookup is like Independent, for a source that queries a name server. The source obeys the limit
// of WithLookupLimit.
func ByLookup(source Source) Source {
	return Independent(func(ctx context.Context) ([]string, error) {
		if slots, limited := ctx.Value(slotsKey{}).(Slots); limited {
			select {
			case slots <- struct{}{}:
				defer func() { <-slots }()
			case <-ctx.Done(): // source will return the context's error
			}
		}
		return source(ctx)
	})
}

// IsName reports whether an argument of Join is anything but an IP address.
func IsName(arg string) bool {
	ip, _ := IPAddress(arg, 0)
	return !ip.IsValid()
}

// TimedOut reports whether err contains a DNS timeout. It ignores other DNS failures, because they
// can be permanent: a host may have no name server, or one that answers SERVFAIL for unknown names.
func TimedOut(err error) bool {
	switch err := err.(type) {
	case *net.DNSError:
		return err.Timeout()
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(err.Unwrap(), TimedOut)
	case interface{ Unwrap() error }:
		return TimedOut(err.Unwrap())
	}
	return false
}
