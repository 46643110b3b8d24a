package telemetry

import (
	"slices"
	"testing"

	metrics "github.com/hashicorp/go-metrics"
	promsink "github.com/hashicorp/go-metrics/prometheus"
	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"
	bridge "go.opentelemetry.io/contrib/bridges/prometheus"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
)

func exportMetrics(registry prometheus.Registerer) error {
	sink, err := promsink.NewPrometheusSinkFrom(promsink.PrometheusOpts{Registerer: registry, Expiration: 0})
	if err != nil {
		return err
	}
	conf := metrics.DefaultConfig("") // no prefix before the names
	conf.EnableHostname, conf.EnableRuntimeMetrics = false, false
	_, err = metrics.NewGlobal(conf, sink)
	return err
}

func memberlistMetrics() (sdkmetric.ReaderOption, error) {
	registry := prometheus.NewRegistry()
	producer := bridge.NewMetricProducer(bridge.WithGatherer(registry))
	return sdkmetric.WithProducer(producer), exportMetrics(registry)
}

func TestMetricsReachOpenTelemetryThroughARegistry(t *testing.T) {
	option, err := memberlistMetrics()
	if err != nil {
		t.Fatal(err)
	}
	reader := sdkmetric.NewManualReader(option)
	defer sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader)).Shutdown(t.Context())

	conf := memberlist.DefaultLANConfig()
	conf.Transport = new(memberlist.MockNetwork).NewTransport(conf.Name)
	list, err := memberlist.Create(conf)
	if err != nil {
		t.Fatal(err)
	}
	list.Shutdown()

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
	if !slices.Contains(names, "memberlist_msg_alive") {
		t.Errorf("the node's own join was not counted; the metrics are %q", names)
	}
}
