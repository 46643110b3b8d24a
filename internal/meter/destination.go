package meter

import (
	"reflect"
	"sync/atomic"
	"time"

	metrics "github.com/hashicorp/go-metrics"
)

// Destination takes reports. The global instance of go-metrics is one.
type Destination interface {
	Sink
	MeasureSinceWithLabels(key []string, start time.Time, labels []metrics.Label)
}

// Fallback returns where reports go while hashicorp/go-metrics has no sink, or nil. Only an init function may set it.
var Fallback func() Destination

var global Global[metrics.Metrics, metrics.BlackholeSink]

// destination returns nil unless the program listens to metrics. Without this check each
// report would copy its labels before go-metrics drops it.
func destination() Destination {
	if m := metrics.Default(); global.HasSink(m) {
		return m
	}
	if Fallback != nil {
		return Fallback()
	}
	return nil
}

// Global remembers the last global instance of go-metrics, under either of its module paths. The sink of an instance never changes.
type Global[Metrics, Blackhole any] struct {
	last atomic.Pointer[instance[Metrics]]
}

type instance[Metrics any] struct {
	metrics *Metrics
	hasSink bool
}

// HasSink uses reflection, because go-metrics has no method that returns the sink. If a later
// version has no such field, all metrics are reported.
func (g *Global[Metrics, Blackhole]) HasSink(m *Metrics) bool {
	seen := g.last.Load()
	if seen == nil || seen.metrics != m {
		sink := reflect.ValueOf(m).Elem().FieldByName("sink")
		seen = &instance[Metrics]{m, sink.Kind() != reflect.Interface || sink.IsNil() || sink.Elem().Type() != reflect.TypeFor[*Blackhole]()}
		g.last.Store(seen)
	}
	return seen.hasSink
}
