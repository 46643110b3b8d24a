package telemetry

import (
	"slices"
	"testing"

	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/swimguard/memberlist/promcollector"
	bridge "go.opentelemetry.io/contrib/bridges/prometheus"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
)

func memberlistMetrics(list *memberlist.Memberlist) sdkmetric.ReaderOption {
	registry := prometheus.NewRegistry()
	registry.MustRegister(promcollector.New(list))
	return sdkmetric.WithProducer(bridge.NewMetricProducer(bridge.WithGatherer(registry)))
}

func TestMetricsReachOpenTelemetryThroughARegistry(t *testing.T) {
	conf := memberlist.DefaultLANConfig()
	conf.Transport = new(memberlist.MockNetwork).NewTransport(conf.Name)
	list, err := memberlist.Create(conf)
	if err != nil {
		t.Fatal(err)
	}
	defer list.Shutdown()
	reader := sdkmetric.NewManualReader(memberlistMetrics(list))
	defer sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader)).Shutdown(t.Context())

	var data metricdata.ResourceMetrics
	if err := reader.Collect(t.Context(), &data); err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, scope := range data.ScopeMetrics {
		for _, m := range scope.Metrics {
			names = append(names, m.Name)
		}
	}
	for _, want := range []string{"memberlist_members", "memberlist_udp_sent", "memberlist_rtt_seconds", "memberlist_probeNode"} { // one of each type
		if !slices.Contains(names, want) {
			t.Errorf("no %s in %q", want, names)
		}
	}
}
