package alertmanager

import (
	"log/slog"
	"testing"

	"github.com/prometheus/alertmanager/cluster"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// Alertmanager sends packets over TLS connections that it keeps open.
func TestTransport(t *testing.T) {
	conf := tlsConfig(t)
	memberlisttest.TestTransport(t, func(t *testing.T, _ string) memberlist.Transport {
		transport, err := cluster.NewTLSTransport(t.Context(), slog.New(slog.DiscardHandler), prometheus.NewRegistry(), "127.0.0.1", 0, conf)
		if err != nil {
			t.Fatal(err)
		}
		return transport
	})
}
