package agent

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// silenceDNS lets every DNS query time out, and counts the queries.
func silenceDNS(t *testing.T) *atomic.Int64 {
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	var queries atomic.Int64
	dial := func(context.Context, string, string) (net.Conn, error) {
		queries.Add(1)
		conn, _ := net.Pipe()
		return conn, nil
	}
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: dial}
	return &queries
}

func TestSilentSRVNameDelaysNoOtherSeed(t *testing.T) {
	queries := silenceDNS(t)
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "")
		halfSecondLater := make(chan int, 1) // earlier than any timeout in resolv.conf
		time.AfterFunc(time.Second/2, func() { halfSecondLater <- a.list.NumMembers() })
		b := open("b", "-join srv:_gossip._tcp.invalid -join "+firstAgent)
		if members := <-halfSecondLater; members != 2 {
			t.Errorf("the seed has %d members after half a second, want 2:\n%s", members, b.text())
		}
		if queries.Load() == 0 {
			t.Error("no query has reached the silent name server")
		}
	})
}
