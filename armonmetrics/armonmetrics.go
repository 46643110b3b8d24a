// Package armonmetrics sends the metrics of memberlist and serf to a sink that the program installs with
// github.com/armon/go-metrics, where hashicorp/memberlist reports before v0.7.0. Import it for that effect:
//
//	import _ "github.com/swimguard/memberlist/armonmetrics"
//
// The drop-in modules import it already. If the program also installs a sink with github.com/hashicorp/go-metrics,
// only that one gets the metrics, so none is counted twice.
package armonmetrics

import (
	"time"

	armon "github.com/armon/go-metrics"
	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/meter"
)

func init() {
	var global meter.Global[armon.Metrics, armon.BlackholeSink]
	meter.Fallback = func() meter.Destination {
		if m := armon.Default(); global.HasSink(m) {
			return destination{m}
		}
		return nil
	}
}

type destination struct{ to *armon.Metrics }

func (d destination) IncrCounterWithLabels(key []string, value float32, labels []metrics.Label) {
	d.to.IncrCounterWithLabels(key, value, convert(labels))
}

func (d destination) SetGaugeWithLabels(key []string, value float32, labels []metrics.Label) {
	d.to.SetGaugeWithLabels(key, value, convert(labels))
}

func (d destination) AddSampleWithLabels(key []string, value float32, labels []metrics.Label) {
	d.to.AddSampleWithLabels(key, value, convert(labels))
}

func (d destination) MeasureSinceWithLabels(key []string, start time.Time, labels []metrics.Label) {
	d.to.MeasureSinceWithLabels(key, start, convert(labels))
}

func convert(labels []metrics.Label) (converted []armon.Label) {
	for _, l := range labels {
		converted = append(converted, armon.Label(l))
	}
	return converted
}
