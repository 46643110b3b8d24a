package meter

import metrics "github.com/hashicorp/go-metrics"

// A node can have a sink of its own, beside the global one. That sink gets no Config.MetricLabels, because it
// serves one node.

// Sink takes the reports of one node.
type Sink interface {
	IncrCounterWithLabels(key []string, value float32, labels []metrics.Label)
	SetGaugeWithLabels(key []string, value float32, labels []metrics.Label)
	AddSampleWithLabels(key []string, value float32, labels []metrics.Label)
}

// Of returns the meter of a *memberlist.Memberlist. Package memberlist sets Of. It is only for
// module view, whose released versions also use NodeSink, so both must stay. Other code uses layer.Of.
var Of func(list any) *Meter

// BelongTo lets the meter of a transport or of a layer report to the sink of this node too.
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
