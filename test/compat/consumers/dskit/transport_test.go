package dskit

import (
	"flag"
	"testing"

	"github.com/go-kit/log"
	"github.com/grafana/dskit/kv/memberlist"
	"github.com/prometheus/client_golang/prometheus"
	ours "github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// dskit opens a TCP connection for every packet.
func TestTransport(t *testing.T) {
	memberlisttest.TestTransport(t, func(t *testing.T, _ string) ours.Transport {
		var c memberlist.TCPTransportConfig
		c.RegisterFlags(flag.NewFlagSet("", flag.PanicOnError))
		c.BindAddrs, c.BindPort = []string{"127.0.0.1"}, 0
		transport, err := memberlist.NewTCPTransport(c, log.NewNopLogger(), prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		return transport
	})
}
