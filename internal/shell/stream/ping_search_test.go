package stream_test

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

// A search has no deadline of its own, and the lost member may be far away.
func TestSearchWaitsForTCPTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("a")
		c.TCPTimeout = 7 * time.Second
		var dialTimeout time.Duration
		tap.Dialed = func(_ memberlist.Address, timeout time.Duration) (net.Conn, error) {
			dialTimeout = timeout
			near, far := net.Pipe()
			go io.Copy(io.Discard, far)
			return near, nil
		}
		streams := streamsOf(nodetest.Start(t, c))
		began := time.Now()
		err := streams.DialPing(swim.Dial{Kind: swim.DialPing, To: swim.Endpoint{Name: "b"}, Search: true})
		if took := time.Since(began); err == nil || took != c.TCPTimeout {
			t.Errorf("the search for a silent member ended after %v with %v, want an error after %v", took, err, c.TCPTimeout)
		}
		if dialTimeout != c.TCPTimeout {
			t.Errorf("the transport got %v to connect, want %v", dialTimeout, c.TCPTimeout)
		}
	})
}
