package view

import (
	"testing"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/status"
)

func TestGaugeShowsAFailingRoster(t *testing.T) {
	node, sink := meter.New(nil), new(status.MetricSink)
	node.SetNodeSink(sink)
	r := newReporter(nil, "a", node, new(Config))
	for text, want := range map[string]float64{"": 0, "forbidden": 1} {
		r.gauges(Status{RosterError: text})
		if got := sink.Value("memberlist.view.roster_failing"); got != want {
			t.Errorf("RosterError %q: roster_failing = %v, want %v", text, got, want)
		}
	}
}
