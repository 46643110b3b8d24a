package tlstransport

import (
	"errors"
	"net"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/hubtest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestBacklogsArriveOnSockets(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	authority := hubtest.NewAuthority()
	hubtest.Loopback{
		Open: func(name string) memberlist.Transport {
			listener := hubtest.Must(net.Listen("tcp", "127.0.0.1:0"))
			return hubtest.Must(New(Config{Listener: listener, TLS: authority.Config(name), Verify: VerifyName}))
		},
		Refuses: func(err error) bool { return errors.Is(err, ErrHandshake) }, // at the limit of handshakes
	}.Backlogs(t)
}
