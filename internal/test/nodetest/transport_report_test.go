package nodetest

import (
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
)

type largePortTransport struct{ *TapTransport }

func (largePortTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IP{10, 0, 0, 1}, 1<<16 + 7, nil
}

func TestTruncatedPortOfATransportIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		c.Transport = largePortTransport{tap}
		log := RecordLog(c)
		m := Start(t, c)
		synctest.Wait()
		if port, text := m.LocalNode().Port, log.Text(); port != 7 || !strings.Contains(text, "advertises port 7") {
			t.Errorf("port %d, and the log has %q", port, text)
		}
	})
}

type exhaustedTransport struct{ *TapTransport }

func (exhaustedTransport) DialAddressTimeout(memberlist.Address, time.Duration) (net.Conn, error) {
	return nil, syscall.EMFILE
}

func TestDialWithoutFileDescriptorsIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		c.Transport = exhaustedTransport{tap}
		m := Start(t, c)
		_, err := m.Join([]string{"10.0.0.2:7946"})
		if got := m.Status().ProblemLines; !strings.Contains(got, "cannot open connections") {
			t.Errorf("Join returned %v, and the problems are %q", err, got)
		}
	})
}
