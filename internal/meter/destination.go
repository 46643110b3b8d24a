package meter

import (
	"reflect"
	"sync/atomic"
	"time"

	metrics "github.com/hashicorp/go-metrics"
)

// Destination receives metrics. The global instance of go-metrics implements it.
type Destination interface {
	Sink
	MeasureSinceWithLabels(key []string, start time.Time, labels []metrics.Label)
}

// Fallback, if set, returns the Destination to use while hashicorp/go-metrics has no sink, or nil.
// Only an init function may set it.
var Fallback func() Destination

var global Global[metrics.Metrics, metrics.BlackholeSink]

// destination returns where to report metrics, or nil if the program has installed no sink. Without
// this check, each report would copy its labels only for go-metrics to drop them.
func destination() Destination {
	if m := metrics.Default(); global.HasSink(m) {
		return m
	}
	if Fallback != nil {
		return Fallback()
	}
	return nil
}

// Global caches whether the global instance of go-metrics has a sink, which never changes for one
// instance. It is generic because go-metrics exists under two module paths.
type Global[Metrics, Blackhole any] struct {
	last atomic.Pointer[instance[Metrics]]
}

type instance[Metrics any] struct {
	metrics *Metrics
	hasSink bool
}

// HasSink reports whether m has a sink other than the Blackhole. It uses reflection, because
// go-metrics has no method that returns the sink. If a later version lacks the field, HasSink
// returns true, so all metrics are reported.
func (g *Global[Metrics, Blackhole]) HasSink(m *Metrics) bool {
	seen := g.last.Load()
	if seen == nil || seen.metrics != m {
		sink := reflect.ValueOf(m).Elem().FieldByName("sink")
		seen = &instance[Metrics]{m, sink.Kind() != reflect.Interface || sink.IsNil() || sink.Elem().Type() != reflect.TypeFor[*Blackhole]()}
		g.last.Store(seen)
	}
	return seen.hasSink
}
