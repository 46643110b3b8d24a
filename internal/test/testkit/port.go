package testkit

import (
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"testing"
)

// given has the ports that FreePort has returned to tests that still run, and that may not be bound yet.
var given sync.Map

// FreePort returns a port of 127.0.0.1 that is free for UDP and TCP. It is below the
// ports that systems choose for port 0, so that another process is unlikely to get it
// before the caller binds it.
func FreePort(t testing.TB) int {
	t.Helper()
	for range 100 {
		port := 20000 + rand.IntN(12000)
		l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
		if err != nil {
			continue
		}
		l.Close()
		p, err := net.ListenPacket("udp", l.Addr().String())
		if err != nil {
			continue
		}
		p.Close()
		if _, taken := given.LoadOrStore(port, true); !taken {
			t.Cleanup(func() { given.Delete(port) })
			return port
		}
	}
	t.Fatal("no free port")
	return 0
}
