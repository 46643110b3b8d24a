// Package promcollector puts the metrics of one Memberlist into a registry of Prometheus'
// client_golang:
//
//	registry.MustRegister(promcollector.New(list))
//
// The series are those of the agent's /metrics, so the alert rules and the dashboard in the folder
// deploy work on them. They include those of serf, broadcast and view, which are 0 or absent unless
// these run on the list. No global state is used.
//
// For several lists in one registry, give each a label with prometheus.WrapRegistererWith.
// Config.MetricLabels does not apply. The Prometheus sink of go-metrics has some of the same names,
// so it must not share the registry.
//
// The collector is unchecked in the terms of client_golang. So Unregister does not find it, and a
// mistake shows only when a scrape fails: registering a list twice, or adding a label that the
// series have, such as state or version.
package promcollector

import (
	"bytes"
	"io"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/status"
)

// New returns a collector for list. Its counters begin at the first call for that list, so call New
// right after memberlist.Create. After the Shutdown of list the collector has no series, and a new
// list may take its labels.
func New(list *memberlist.Memberlist) prometheus.Collector {
	return ForServer(status.New(list, status.Options{Metrics: status.NodeMetrics(list)}))
}

// ForServer is New for a program that has a status page. Set its Options.Metrics to
// status.NodeMetrics(list). With status.MapAlways, the collector also has the series of the latency
// map.
func ForServer(server *status.Server) prometheus.Collector { return collector{server} }

type collector struct{ server *status.Server }

// Describe sends no descriptors, because user events and queries add metric names at run time.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect parses the text that the server writes for /metrics, so that the collector always has the
// same series.
func (c collector) Collect(out chan<- prometheus.Metric) {
	var text bytes.Buffer
	if c.server.WriteMetrics(&text) != nil {
		return // the status server has been closed
	}
	for decoder := expfmt.NewDecoder(&text, "text/plain; version=0.0.4"); ; {
		family := new(dto.MetricFamily)
		if err := decoder.Decode(family); err == io.EOF {
			return
		} else if err != nil {
			out <- prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(err), err)
			return
		}
		for _, m := range family.GetMetric() {
			labels := prometheus.Labels{}
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			out <- series{prometheus.NewDesc(family.GetName(), family.GetHelp(), nil, labels), m}
		}
	}
}

type series struct {
	desc  *prometheus.Desc
	value *dto.Metric
}

func (s series) Desc() *prometheus.Desc { return s.desc }

func (s series) Write(out *dto.Metric) error {
	out.Label = prometheus.MakeLabelPairs(s.desc, nil)
	out.Counter, out.Gauge, out.Summary, out.Histogram = s.value.Counter, s.value.Gauge, s.value.Summary, s.value.Histogram
	return nil
}
