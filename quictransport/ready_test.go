package quictransport

import (
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/test/hubtest"
)

func TestFirstNodeIsReadyUnlessASeedRefusesIt(t *testing.T) { hubtest.FirstNodeIsReady(t, open) }

func TestIPv6SeedOnAnIPv4SocketIsNobody(t *testing.T) {
	socket := hubtest.Must(net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	transport := hubtest.Must(New(Config{Conn: socket, TLS: hubtest.NewAuthority().Config("first")}))
	defer transport.Shutdown()
	_, err := transport.DialTimeout(fmt.Sprintf("[::1]:%d", socket.LocalAddr().(*net.UDPAddr).Port), time.Minute)
	if !sockets.FoundNobody(err) {
		t.Errorf("%v counts as an answer", err)
	}
}
