package serf

import (
	"testing"

	"github.com/swimguard/memberlist/internal/test/metertest"
)

func TestNameOfAnEventForgesNoMetric(t *testing.T) {
	sink := metertest.NewSink(t)
	run(t, func(c cluster) {
		n := c.start("a", func(conf *Config) { conf.MetricLabels = append(conf.MetricLabels, sink.Label) })
		for name, want := range map[string]string{
			"deploy-ü.v2":     "deploy-ü.v2",
			"a\nforged":       "a_forged",
			"a|#tag":          "a_#tag",
			"\x1b[2J\u009b2J": "_[2J_2J",
			"\x9b2J":          "\ufffd2J",
		} {
			sink.Forget()
			n.UserEvent(name, nil, false)
			if got, want := sink.Lines()[1], "counter serf.events."+want+" 1"; got != want {
				t.Errorf("the event %q is counted as %q, want %q", name, got, want)
			}
		}
	})
}
