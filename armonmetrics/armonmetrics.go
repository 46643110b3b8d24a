//go:build !js

// armon/go-metrics does not compile for js.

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
