package nodetest

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/wire"
)

// askForIdleConn sends friend's request for an idle connection, and returns the type of the answer.
func askForIdleConn(t *testing.T, m *memberlist.Memberlist, tap *TapTransport) wire.Type {
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close() })
	tap.Streams <- far
	request := PingPacket(m.LocalNode().Name, 1).Buf
	request[0] = byte(wire.TypeWire)
	near.Write(request)
	answer := make([]byte, 1024)
	if _, err := near.Read(answer); err != nil {
		t.Fatal(err)
	}
	return wire.Type(answer[0])
}

func TestIdleConnOfANonMemberIsRefusedAndNoneHoldsUpShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		c.Wires, c.ProbeInterval = 2, time.Second
		m := Start(t, c)
		if got := askForIdleConn(t, m, tap); got != wire.TypeError {
			t.Errorf("a non-member gets %v", got)
		}
		Befriend(m)
		if got := askForIdleConn(t, m, tap); got != wire.TypeAck {
			t.Errorf("a member gets %v", got)
		}
		synctest.Wait()
		began := time.Now()
		m.Shutdown() // friend does not read the close notification
		if took := time.Since(began); took != closeNotificationTimeout {
			t.Errorf("Shutdown took %v", took)
		}
	})
}

// closeNotificationTimeout is how long Shutdown tries to send a close notification on an idle
// connection.
const closeNotificationTimeout = 100 * time.Millisecond
