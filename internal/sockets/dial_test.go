package sockets

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// attempt is a dial that ends after some time. It is its own connection.
type attempt struct {
	net.Conn
	takes time.Duration
	err   error
	open  bool
}

func (a *attempt) dial(ctx context.Context) (net.Conn, error) {
	select {
	case <-time.After(a.takes):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	a.open = a.err == nil
	if !a.open {
		return nil, a.err
	}
	return a, nil
}

func (a *attempt) Close() error {
	a.open = false
	return nil
}

func TestBoundAddressIsPreferredAndNotRequired(t *testing.T) {
	const ms, never, timeout = time.Millisecond, time.Hour, 10 * time.Second
	refused, invalid := syscall.ECONNREFUSED, syscall.EINVAL
	for _, tc := range []struct {
		name          string
		first, second attempt
		winner        int // 0 for none
		err           error
		takes         time.Duration
	}{
		{"both reach it", attempt{takes: 5 * ms}, attempt{takes: ms}, 1, nil, 5 * ms},
		{"a slow link", attempt{takes: 600 * ms}, attempt{takes: 600 * ms}, 1, nil, 600 * ms},
		{"no route", attempt{err: invalid}, attempt{takes: 600 * ms}, 2, nil, 600 * ms},
		{"no way back", attempt{takes: never}, attempt{takes: ms}, 2, nil, headStart + ms},
		{"the bound address is rejected", attempt{takes: ms, err: refused}, attempt{takes: ms}, 2, nil, 2 * ms},
		{"other addresses are rejected, and a SYN is lost", attempt{takes: time.Second}, attempt{takes: ms, err: refused}, 1, nil, time.Second},
		{"a crash", attempt{takes: ms, err: refused}, attempt{takes: ms, err: refused}, 0, refused, 2 * ms},
		{"a crash, and other addresses are dropped", attempt{takes: ms, err: refused}, attempt{takes: never}, 0, refused, headStart + ms},
		{"a crash, and no route", attempt{err: invalid}, attempt{takes: ms, err: refused}, 0, refused, ms},
		{"silence", attempt{takes: never}, attempt{takes: never}, 0, context.DeadlineExceeded, timeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			began := time.Now()
			conn, err := prefer(ctx, tc.first.dial, tc.second.dial)
			want := []net.Conn{nil, &tc.first, &tc.second}[tc.winner]
			if conn != want || !errors.Is(err, tc.err) || time.Since(began) != tc.takes {
				t.Errorf("%s: %v, %v after %v", tc.name, conn, err, time.Since(began))
			}
		})
	}
}

func TestConnectionThatComesSecondIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := &attempt{takes: time.Second}, &attempt{takes: time.Second}
		conn, _ := prefer(t.Context(), first.dial, func(context.Context) (net.Conn, error) { return second.dial(t.Context()) })
		if conn != first || !first.open || second.open {
			t.Errorf("open: %v and %v", first.open, second.open)
		}
	})
}

func TestLinkLocalAddressesTakeTheBoundZone(t *testing.T) {
	for _, tc := range [][3]string{
		{"fe80::1%eth0", "[fe80::2]:1", "[fe80::2%eth0]:1"},
		{"fe80::1%eth0", "[fe80::2%eth1]:1", "[fe80::2%eth1]:1"},
		{"fe80::1%eth0", "[2001:db8::2]:1", "[2001:db8::2]:1"},
		{"fe80::1%eth0", "169.254.0.2:1", "169.254.0.2:1"},
		{"::", "[fe80::2]:1", "[fe80::2]:1"},
	} {
		if got := InZoneOf(netip.MustParseAddr(tc[0]), netip.MustParseAddrPort(tc[1])); fmt.Sprint(got) != tc[2] {
			t.Errorf("from %s: %v, want %s", tc[0], got, tc[2])
		}
	}
}

func TestListenerWithoutAZoneGetsThatOfItsInterface(t *testing.T) {
	all := []hostAddr{{netip.MustParseAddr("fe80::1"), "eth0"}, {netip.MustParseAddr("fe80::2"), "eth1"}}
	for own, want := range map[string]string{
		"[fe80::2]:1":      "[fe80::2%eth1]:1",
		"[fe80::2%eth2]:1": "[fe80::2%eth2]:1",
		"[fe80::3]:1":      "[fe80::3]:1",
	} {
		if got := zoned(netip.MustParseAddrPort(own), all); got.String() != want {
			t.Errorf("%s: %v, want %s", own, got, want)
		}
	}
}
