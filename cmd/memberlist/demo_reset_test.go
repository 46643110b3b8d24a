package main

import (
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/memberlisttest"
)

// resetting is a transport whose streams end with a reset, as those of a killed process do on Windows.
type resetting struct {
	memberlist.Transport
	streams chan net.Conn
	stop    func()
}

func newResetting(inner *memberlisttest.Transport) memberlist.Transport {
	stopped := make(chan struct{})
	r := resetting{inner, make(chan net.Conn, 100), sync.OnceFunc(func() { close(stopped) })}
	go func() {
		for {
			select {
			case conn := <-inner.StreamCh():
				r.streams <- resetConn{conn}
			case <-stopped:
				return
			}
		}
	}()
	return r
}

func (r resetting) StreamCh() <-chan net.Conn { return r.streams }

func (r resetting) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	conn, err := r.Transport.DialTimeout(addr, timeout)
	if err != nil {
		return nil, err
	}
	return resetConn{conn}, nil
}

func (r resetting) Shutdown() error {
	r.stop()
	return r.Transport.Shutdown()
}

type resetConn struct{ net.Conn }

func (c resetConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if sockets.ClosedByPeer(err) {
		err = syscall.ECONNRESET
	}
	return n, err
}

func TestDemoSaysWhyACrashWithResetsIsFoundLate(t *testing.T) {
	story, err := runDemoOn(t, "", nil, newResetting)
	text := strings.Join(strings.Fields(story), " ")
	if err != nil {
		t.Errorf("the demo failed with %v:\n%s", err, story)
	}
	if !strings.Contains(text, "Windows resets") || !strings.Contains(text, "suspicion timeout") {
		t.Errorf("the demo does not name both Windows resets and the suspicion timeout:\n%s", story)
	}
	if strings.Contains(text, "takes 5s or more") {
		t.Errorf("the demo says \"takes 5s or more\", which does not apply with resets:\n%s", story)
	}
}
