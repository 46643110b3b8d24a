package stream_test

import (
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

// undialable counts the attempts to open a stream, all of which fail.
type undialable struct {
	*memberlist.MockTransport
	dials *atomic.Int32
}

func (u undialable) DialAddressTimeout(memberlist.Address, time.Duration) (net.Conn, error) {
	u.dials.Add(1)
	return nil, errors.New("blocked")
}

func TestDiagnosesAreTenSecondsApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		network := new(memberlist.MockNetwork)
		c := nodetest.MockConfig(network, "a")
		c.Wires, c.PushPullInterval = 0, 0
		c.Transport = undialable{c.Transport.(*memberlist.MockTransport), &dials}
		a, b := nodetest.Start(t, c), nodetest.Start(t, nodetest.MockConfig(network, "b"))
		nodetest.Join(t, b, a)
		time.Sleep(time.Minute)
		for i, want := range []int32{1, 0, 0, 1} {
			if a.SendReliable(b.LocalNode(), []byte("x")) == nil {
				t.Fatal("the message was sent")
			}
			dials.Store(0)
			time.Sleep(4 * time.Second)
			if got := dials.Load(); got != want {
				t.Errorf("%d dials follow the failure at %d s, want %d", got, 4*i, want)
			}
		}
	})
}
