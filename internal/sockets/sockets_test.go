package sockets

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestChosenPortThatIsTakenIsReplaced(t *testing.T) {
	addrs := []netip.Addr{netip.MustParseAddr("127.0.0.1")}
	broken := errors.New("taken")
	for _, failures := range []int{0, 1, portAttempts - 1, portAttempts} {
		var tried []int
		sockets, err := Open(addrs, 0, func(network string, addr *net.UDPAddr) (*net.UDPConn, error) {
			tried = append(tried, addr.Port)
			if len(tried) <= failures {
				return nil, broken
			}
			return net.ListenUDP(network, addr)
		})
		if failures == portAttempts {
			if !errors.Is(err, broken) || sockets != nil || len(tried) != portAttempts {
				t.Errorf("%d failures: %v, %v after %d attempts", failures, sockets, err, len(tried))
			}
		} else if err != nil || len(tried) != failures+1 {
			t.Errorf("%d failures: %v after %d attempts", failures, err, len(tried))
		} else if got, want := int(sockets[0].Port()), tried[failures]; got != want {
			t.Errorf("%d failures: port %d, want %d", failures, got, want)
		}
		Close(sockets)
		for _, port := range tried {
			l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
			if err != nil {
				t.Errorf("%d failures: left open: %v", failures, err)
				continue
			}
			l.Close()
		}
	}
}

func TestGivenPortAndUnusableAddressAreTriedOnce(t *testing.T) {
	port := uint16(testkit.FreePort(t))
	attempts := 0
	fail := func(string, *net.UDPAddr) (*net.UDPConn, error) {
		attempts++
		return nil, errors.New("taken")
	}
	if _, err := Open([]netip.Addr{netip.MustParseAddr("127.0.0.1")}, port, fail); err == nil || attempts != 1 {
		t.Errorf("given port: %v after %d attempts", err, attempts)
	}
	// This address is reserved for documentation, so no machine should have it.
	attempts = 0
	if _, err := Open([]netip.Addr{netip.MustParseAddr("203.0.113.1")}, 0, fail); err == nil || attempts != 0 {
		t.Errorf("foreign address: %v after %d attempts", err, attempts)
	}
}

// bufferConn accepts receive buffers up to max.
type bufferConn struct {
	max   int
	tried []int
	send  int
}

func (c *bufferConn) SetWriteBuffer(bytes int) error {
	c.send = bytes
	return nil
}

func (c *bufferConn) SetReadBuffer(bytes int) error {
	c.tried = append(c.tried, bytes)
	if bytes > c.max {
		return errors.New("too large")
	}
	return nil
}

func TestReceiveBufferIsHalvedUntilAccepted(t *testing.T) {
	for _, tc := range []struct {
		max   int
		tried []int
	}{
		{2 << 20, []int{2 << 20}},
		{2<<20 - 1, []int{2 << 20, 1 << 20}},
		{300_000, []int{2 << 20, 1 << 20, 512 << 10, 256 << 10}},
	} {
		c := &bufferConn{max: tc.max}
		if err := growBuffers(c, "linux"); err != nil || !slices.Equal(c.tried, tc.tried) {
			t.Errorf("at most %d: tried %d, %v", tc.max, c.tried, err)
		}
	}
	c := &bufferConn{max: -1}
	if err := growBuffers(c, "linux"); err == nil || c.tried[len(c.tried)-1] != 1 {
		t.Errorf("nothing accepted: tried %d, %v", c.tried, err)
	}
}

func TestSendBufferHoldsTheLongestDatagram(t *testing.T) {
	for system, grows := range map[string]bool{"darwin": true, "freebsd": true, "linux": false} {
		c := &bufferConn{max: receiveBuffer}
		if err := growBuffers(c, system); err != nil || (c.send > 65535) != grows {
			t.Errorf("%s: a send buffer of %d bytes, %v", system, c.send, err)
		}
	}
}
