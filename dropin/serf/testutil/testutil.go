// Package testutil gives addresses and loggers to tests that start several members.
package testutil

import (
	"fmt"
	"io"
	"log"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	firstHost = 10
	hosts     = 255 - firstHost

	// A listener on claimPort marks an address as taken. Other processes see that mark too,
	// which matters because the go command tests several packages at once.
	claimPort = 17945
)

// turn counts the attempts of TakeIP. Addresses are used in turn, so that late packets of one
// test do not reach the next.
var turn atomic.Uint32

// TakeIP returns an address between 127.0.0.10 and 127.0.0.254 that no other caller gets until
// returnFn is called. It panics if no address is free. On macOS and the BSDs, these addresses
// must first be added to the loopback interface.
func TakeIP() (ip net.IP, returnFn func()) {
	var err error
	for range hosts {
		ip = net.IPv4(127, 0, 0, byte(firstHost+(turn.Add(1)-1)%hosts))
		var claim net.Listener
		claim, err = net.ListenTCP("tcp4", &net.TCPAddr{IP: ip, Port: claimPort})
		if err == nil {
			return ip, func() { claim.Close() }
		}
	}
	panic(fmt.Sprintf("testutil: no free loopback address: %v", err))
}

// Yield sleeps for a moment, so that other goroutines can do their work.
func Yield() { time.Sleep(25 * time.Millisecond) }

// TestLogger returns a logger that writes to [TestWriter].
func TestLogger(t testing.TB) *log.Logger { return TestLoggerWithName(t, "test") }

// TestLoggerWithName is like [TestLogger], and each line starts with name.
func TestLoggerWithName(t testing.TB, name string) *log.Logger {
	return log.New(TestWriter(t), name+": ", log.LstdFlags)
}

// TestWriter returns a writer to the log of t. It drops what is written after the test has
// ended, because t.Log may panic then.
func TestWriter(t testing.TB) io.Writer {
	w := &writer{t: t}
	t.Cleanup(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.t = nil
	})
	return w
}

type writer struct {
	mu sync.Mutex
	t  testing.TB // nil after the test
}

func (w *writer) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.t != nil {
		w.t.Log(strings.TrimSuffix(string(line), "\n"))
	}
	return len(line), nil
}
