package seeds

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"
)

func TestFirstNodeIsReadyWhateverPreventsAConnection(t *testing.T) {
	causes := []error{
		errors.New("unknown error general SOCKS server failure"),
		errors.New("unknown error TTL expired"),
		io.EOF,
		&net.OpError{Op: "read", Err: syscall.ECONNRESET},
		errors.New("connect: host is down"),
		errors.New("connectex: A connection attempt failed because the connected party did not properly respond"),
	}
	for _, op := range []string{"dial", "socks connect", "proxyconnect"} {
		for _, cause := range causes {
			typed := &net.OpError{Op: op, Net: "tcp", Err: cause}
			for _, err := range []error{typed, errors.New("relay: " + typed.Error())} {
				inWorld(t, func(w *world) {
					list := w.start(0, withBalancer(func() (int, error) { return 0, err }))
					w.follow(list, fixed(addressOf(0), balancer))
					w.expectReady(55*time.Second, list, "not joined")
					w.expectReady(20*time.Second, list, "")
				})
			}
		}
	}
}
