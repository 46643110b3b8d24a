package meter_test

import (
	"slices"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/meter"
)

type sampleSink struct {
	metrics.BlackholeSink
	values []float32
}

func (s *sampleSink) AddSampleWithLabels(_ []string, value float32, _ []metrics.Label) {
	s.values = append(s.values, value)
}

func TestNodeSinkGetsMilliseconds(t *testing.T) {
	node, layer, sink := meter.New(nil), meter.New(nil), new(sampleSink)
	node.SetNodeSink(sink)
	layer.BelongTo(node)
	node.ReportTime(meter.ProbeNode, 1500*time.Millisecond)
	layer.ReportTime(meter.SerfAppend, 250*time.Microsecond)
	if want := []float32{1500, 0.25}; !slices.Equal(sink.values, want) {
		t.Errorf("got %v, want %v", sink.values, want)
	}
}

func TestNodeSinkGetsNumbers(t *testing.T) {
	node, sink := meter.New(nil), new(sampleSink)
	node.SetNodeSink(sink)
	node.Report(meter.QueueBroadcasts, 4)
	if want := []float32{4}; !slices.Equal(sink.values, want) {
		t.Errorf("got %v, want %v", sink.values, want)
	}
}

func TestNodeSinkGetsReasonsWithoutAGlobalSink(t *testing.T) {
	node, sink := meter.New(nil), new(sampleSink)
	node.SetNodeSink(sink)
	node.ReportReason(meter.QueueBroadcasts, 4, "why")
	if want := []float32{4}; !slices.Equal(sink.values, want) {
		t.Errorf("got %v, want %v", sink.values, want)
	}
}
