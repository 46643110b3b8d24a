package resolve

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowFailureOfLibcIsATimeout(t *testing.T) {
	tryAgain := net.DNSError{Err: "Temporary failure in name resolution", IsTemporary: true}
	for name, tt := range map[string]struct {
		failure net.DNSError
		took    time.Duration
		want    bool
	}{
		"silence":                   {tryAgain, 10 * time.Second, true},
		"silence with timeout:1":    {tryAgain, time.Second, true},
		"silence, then myhostname":  {net.DNSError{Err: "device or resource busy"}, time.Second, true},
		"SERVFAIL or a closed port": {tryAgain, 200 * time.Millisecond, false},
		"the second server answers": {net.DNSError{IsNotFound: true}, 5 * time.Second, false},
		"cancelled":                 {net.DNSError{UnwrapErr: context.Canceled}, 5 * time.Second, false},
		"slow SERVFAIL in Go":       {net.DNSError{Server: "127.0.0.1:53", IsTemporary: true}, 4 * time.Second, false},
		"early deadline":            {net.DNSError{IsTimeout: true}, time.Millisecond, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := systemOf(t.Context())
			time.Sleep(tt.took)
			if got := TimedOut(s.explain("seed.test", &tt.failure)); got != tt.want {
				t.Errorf("%s: TimedOut is %v", name, got)
			}
		})
	}
}

type countedConn struct {
	net.Conn
	closes atomic.Int32
}

func (c *countedConn) Close() error {
	c.closes.Add(1)
	return nil
}

func dialTo(conn net.Conn) dialFunc {
	return func(context.Context, string, string) (net.Conn, error) { return conn, nil }
}

func TestConnectionToANameServerIsClosedOnce(t *testing.T) {
	for _, steps := range [][]string{{"close", "cancel"}, {"cancel", "close"}} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var inner countedConn
			conn, _ := closeOnCancel(dialTo(&inner))(ctx, "udp", "")
			for _, step := range steps {
				if step == "close" {
					conn.Close()
				} else {
					cancel()
				}
				synctest.Wait()
				if got := inner.closes.Load(); got != 1 {
					t.Errorf("%v: %d calls of Close after %s", steps, got, step)
				}
			}
		})
	}
}

func TestConnectionToANameServerKeepsItsKind(t *testing.T) {
	for inner, want := range map[net.Conn]bool{new(net.UDPConn): true, new(net.TCPConn): false} {
		conn, _ := closeOnCancel(dialTo(inner))(t.Context(), "udp", "")
		if _, got := conn.(net.PacketConn); got != want {
			t.Errorf("%T is a PacketConn: %v", inner, got)
		}
	}
}
