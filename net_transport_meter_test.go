package memberlist

import (
	"testing"

	"github.com/swimguard/memberlist/internal/meter"
)

func TestNetTransportReportsToTheSinkOfItsNode(t *testing.T) {
	node, sink := meter.New(nil), new(struct{ meter.Sink })
	node.SetNodeSink(sink)
	made := &NetTransport{meter: meter.New(nil)}
	for _, transport := range []*NetTransport{nil, {}, made} { // a type that embeds one may leave it nil or zero
		transport.reportTo(node)
	}
	if got := made.meter.NodeSink(); got != sink {
		t.Errorf("the transport reports to %v", got)
	}
}
