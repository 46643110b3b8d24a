package stream_test

import (
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

func TestJoinErrorNamesTheLimitOfConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFlooded(t, 0)
		f.silent("10.0.0.2", 512+min(8192, sockets.FileLimit()/4)/2)
		c, tap := nodetest.TapConfig("b")
		tap.Dialed = func(memberlist.Address, time.Duration) (net.Conn, error) { return f.open("10.0.0.2"), nil }
		_, err := nodetest.Start(t, c).Join([]string{"10.0.0.1"})
		if got, want := nodetest.ErrorText(err), "limit of connections"; !strings.Contains(got, want) {
			t.Errorf("Join to a node at its limit returns %q, want it to name the %s", got, want)
		}
	})
}
