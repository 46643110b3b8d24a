package stream_test

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestFallbackPingOverAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		b := nodetest.Start(t, nodetest.MockConfig(&network, "b"))
		c, tap := nodetest.TapConfig("a") // its packets are lost
		c.ProbeInterval = time.Second
		mock := network.NewTransport("a")
		tap.Dialed = mock.DialAddressTimeout
		var off, asked atomic.Bool
		c.DisableTcpPingsForNode = func(name string) bool {
			asked.Store(name == "b")
			return off.Load()
		}
		d := &nodetest.UserDelegate{}
		c.Events = d
		m := nodetest.Start(t, c)
		nodetest.Join(t, m, b)
		time.Sleep(30 * time.Second)
		if nodetest.Find(m, "b") == nil {
			t.Errorf("b was lost although its stream answers: %q", d.Take())
		}
		off.Store(true)
		ping := swim.Dial{Kind: swim.DialPing, To: nodetest.EndpointOf(b), Seq: 1, Deadline: time.Now().Add(time.Second)}
		if streamsOf(m).DialPing(ping) == nil || !asked.Load() {
			t.Error("a ping that was switched off went out")
		}
		off.Store(false)
		if streamsOf(m).DialPing(ping) != nil {
			t.Error("no answer")
		}
		ping.Deadline = time.Now()
		if streamsOf(m).DialPing(ping) == nil {
			t.Error("an answer after the deadline")
		}
		m.Shutdown()
	})
}

// A closed stream does not prove a wrong label, because a killed process closes its streams too.
func TestUnansweredPingBlamesNoLabel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("a")
		w := &nodetest.LogLines{}
		c.Logger.SetOutput(w)
		tap.Dialed = nodetest.AnswerWith(nil)
		streamsOf(nodetest.Start(t, c)).DialForAck(swim.Dial{Kind: swim.DialPing, To: swim.Endpoint{Name: "b"}, Deadline: time.Now().Add(time.Minute)})
		if !strings.Contains(w.Text(), "Failed fallback TCP ping: EOF\n") {
			t.Errorf("the log: %q", w.Text())
		}
	})
}

func TestAckOfAnotherPingIsNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("a")
		tap.Dialed = func(memberlist.Address, time.Duration) (net.Conn, error) {
			near, far := net.Pipe()
			go func() {
				far.Read(make([]byte, 1024))
				far.Write(wire.Ack{SeqNo: 1}.Append(nil))
			}()
			return near, nil
		}
		m := nodetest.Start(t, c)
		for _, seq := range []uint32{1, 2} {
			d := swim.Dial{Kind: swim.DialPing, To: nodetest.EndpointOf(m), Seq: seq, Deadline: time.Now().Add(time.Second)}
			if err := streamsOf(m).DialPing(d); (err == nil) != (seq == 1) {
				t.Errorf("ping %d: %v", seq, err)
			}
		}
	})
}
