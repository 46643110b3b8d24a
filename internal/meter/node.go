package meter

import metrics "github.com/hashicorp/go-metrics"

// A node can have its own sink in addition to the global one. That sink does not get
// Config.MetricLabels, because it serves only one node.

// Sink receives the metrics of one node.
type Sink interface {
	IncrCounterWithLabels(key []string, value float32, labels []metrics.Label)
	SetGaugeWithLabels(key []string, value float32, labels []metrics.Label)
	AddSampleWithLabels(key []string, value float32, labels []metrics.Label)
}

// Of returns the meter of a *memberlist.Memberlist. Package memberlist sets it. Module view uses
// Of and NodeSink. The root module uses layer.Of.
var Of func(list any) *Meter

// BelongTo makes m also report to the sink of a node. It is for the meter of a transport or of a
// layer such as serf.
func (m *Meter) BelongTo(node *Meter) { m.node.Store(node) }

// SetNodeSink gives a node this sink, unless it has one.
func (m *Meter) SetNodeSink(s Sink) { m.sink.CompareAndSwap(nil, &s) }

// NodeSink returns the sink of the meter's node, or nil.
func (m *Meter) NodeSink() Sink {
	if node := m.node.Load(); node != nil {
		m = node
	}
	if s := m.sink.Load(); s != nil {
		return *s
	}
	return nil
}
