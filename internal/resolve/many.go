package resolve

import (
	"net"
	"slices"
	"sync"
)

// Parallel is how many host names one caller looks up at a time. Each may need two sockets.
const Parallel = 32

// Each calls lookUp for all arguments, up to Parallel at a time, and waits for the calls.
func Each(args []string, lookUp func(i int, arg string)) {
	var calls sync.WaitGroup
	slots := make(chan struct{}, Parallel)
	for i, arg := range args {
		if !IsName(arg) {
			lookUp(i, arg)
			continue
		}
		slots <- struct{}{}
		calls.Go(func() {
			lookUp(i, arg)
			<-slots
		})
	}
	calls.Wait()
}

// IsName reports whether an argument of Join is anything but an IP address.
func IsName(arg string) bool {
	ip, _ := IPAddress(arg, 0)
	return !ip.IsValid()
}

// ServerFailed reports whether any error in err is that of a name server that is silent or out of
// order. Such an error does not say whether the name has addresses.
func ServerFailed(err error) bool {
	switch err := err.(type) {
	case *net.DNSError:
		return err.Temporary()
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(err.Unwrap(), ServerFailed)
	case interface{ Unwrap() error }:
		return ServerFailed(err.Unwrap())
	}
	return false
}
