package channel_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

var nearby = memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}}

func (n *node) leave() {
	n.t.Helper()
	if err := n.Leave(5 * time.Second); err != nil {
		n.t.Fatal(err)
	}
}

// pacedTransport takes a moment for each packet, so that packets wait for it.
type pacedTransport struct{ *memberlisttest.Transport }

func (p pacedTransport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	time.Sleep(time.Millisecond)
	return p.Transport.WriteToAddress(b, to)
}

func TestShutdownSendsWhatIsQueued(t *testing.T) {
	for size, messages := range map[int]int{10_000: 100, 10: 20} {
		synctest.Test(t, func(t *testing.T) {
			start := starter(t, nearby, func(c *config) {
				c.Transport = pacedTransport{c.Transport.(*memberlisttest.Transport)}
			})
			a := start("a").open()
			b := start("b").open().join(a)
			time.Sleep(5 * time.Second)
			a.leave()
			for range messages {
				a.send("b", make([]byte, size), nil)
			}
			a.Shutdown()
			time.Sleep(time.Second)
			if len(b.got) != messages {
				t.Errorf("%d messages of %d bytes have arrived, want %d", len(b.got), size, messages)
			}
		})
	}
}

func TestShutdownDeliversOnlyWhatHasArrived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := starter(t, nearby, func(*config) {})
		a := start("a").open()
		handled := make(chan struct{}, 100)
		b := start("b").join(a).openWith(func([]byte) {
			time.Sleep(10 * time.Millisecond)
			handled <- struct{}{}
		})
		time.Sleep(5 * time.Second)
		send := func() {
			for range 50 {
				a.Send(b.LocalNode(), nil)
			}
		}
		b.leave()
		send()
		time.Sleep(5 * time.Millisecond)
		time.AfterFunc(100*time.Millisecond, send)
		b.Shutdown()
		if len(handled) != 50 {
			t.Errorf("receive has returned for %d messages, want the 50 from before Shutdown", len(handled))
		}
		time.Sleep(time.Second)
	})
}

func TestSteadySenderLosesNoAcceptedMessageInAShutdown(t *testing.T) {
	for _, size := range []int{10, 10_000} {
		synctest.Test(t, func(t *testing.T) {
			start := starter(t, nearby, func(*config) {})
			a := start("a").open()
			var accepted, arrived atomic.Int64
			b := start("b").join(a).openWith(func([]byte) { arrived.Add(1) })
			time.Sleep(5 * time.Second)
			a.leave()
			go func() {
				for a.Send(b.LocalNode(), make([]byte, size)) == nil {
					accepted.Add(1)
					time.Sleep(time.Millisecond)
				}
			}()
			time.Sleep(20 * time.Millisecond)
			began := time.Now()
			a.Shutdown()
			took := time.Since(began)
			time.Sleep(3 * time.Second)
			if accepted.Load() == 0 || arrived.Load() != accepted.Load() || took >= time.Second {
				t.Errorf("%d bytes: %d of %d messages have arrived, and Shutdown has taken %v; want all, in under a second",
					size, arrived.Load(), accepted.Load(), took)
			}
		})
	}
}
