package nodetest

import (
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/hubtest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestBacklogsArriveOnSockets(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	hubtest.Loopback{Open: func(string) memberlist.Transport {
		return hubtest.Must(memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}}))
	}}.Backlogs(t)
}
