//go:build !js

package armonmetrics

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	armon "github.com/armon/go-metrics"
	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/meter"
)

func TestEachKindOfMetricKeepsItsLabelsAndValue(t *testing.T) {
	defer armon.NewGlobal(new(armon.Config), new(armon.BlackholeSink))
	synctest.Test(t, func(t *testing.T) { // the sink stays in one interval
		sink := armon.NewInmemSink(time.Hour, time.Hour)
		armon.NewGlobal(&armon.Config{FilterDefault: true, TimerGranularity: time.Millisecond}, sink)
		m := meter.New([]metrics.Label{{Name: "pool", Value: "lan"}, {Name: "zone", Value: "a"}})
		m.Report(meter.TCPAccept, 2)
		m.Report(meter.SizeLocal, 7)
		m.Report(meter.QueueBroadcasts, 3)
		m.ReportTime(meter.PushPullNode, time.Second)

		data := sink.Data()[0]
		got := map[string]float64{}
		for key, counter := range data.Counters {
			got["counter "+key] = counter.Sum
		}
		for key, gauge := range data.Gauges {
			got["gauge "+key] = float64(gauge.Value)
		}
		for key, sample := range data.Samples {
			got["sample "+key] = sample.Sum
		}
		want := map[string]float64{
			"counter memberlist.tcp.accept;pool=lan;zone=a":      2,
			"gauge memberlist.size.local;pool=lan;zone=a":        7,
			"sample memberlist.queue.broadcasts;pool=lan;zone=a": 3,
			"sample memberlist.pushPullNode;pool=lan;zone=a":     1000,
		}
		if !maps.Equal(got, want) {
			t.Errorf("the sink has %v, want %v", got, want)
		}
	})
}

func TestEachReportReachesOneSink(t *testing.T) {
	m := meter.New([]metrics.Label{{Name: "pool", Value: "lan"}})
	report := func() {
		m.Report(meter.TCPAccept, 1)
		m.Report(meter.SizeLocal, 7)
		m.Report(meter.QueueBroadcasts, 3)
		m.ReportTime(meter.PushPullNode, time.Second)
	}
	if n := testing.AllocsPerRun(10, report); n > 0 {
		t.Errorf("%v allocations without a sink", n)
	}
	defer armon.NewGlobal(new(armon.Config), new(armon.BlackholeSink))
	defer metrics.NewGlobal(new(metrics.Config), new(metrics.BlackholeSink))
	synctest.Test(t, func(t *testing.T) { // the sinks stay in one interval
		first, second := armon.NewInmemSink(time.Hour, time.Hour), metrics.NewInmemSink(time.Hour, time.Hour)
		armon.NewGlobal(&armon.Config{FilterDefault: true, TimerGranularity: time.Millisecond}, first)
		report()
		metrics.NewGlobal(&metrics.Config{FilterDefault: true}, second)
		report()

		const accepts = "memberlist.tcp.accept;pool=lan"
		got := first.Data()[0]
		if len(got.Counters) != 1 || len(got.Gauges) != 1 || len(got.Samples) != 2 {
			t.Fatalf("counters %v, gauges %v, samples %v", got.Counters, got.Gauges, got.Samples)
		}
		if a, b := got.Counters[accepts].Sum, second.Data()[0].Counters[accepts].Sum; a != 1 || b != 1 {
			t.Errorf("the sinks have counted %v and %v, want 1 each", a, b)
		}
		if took := got.Samples["memberlist.pushPullNode;pool=lan"].Sum; took != 1000 {
			t.Errorf("a second is reported as %v ms", took)
		}
	})
}
