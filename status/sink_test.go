package status

import (
	"strconv"
	"testing"

	metrics "github.com/hashicorp/go-metrics"
)

// The text itself is checked with Prometheus' parser, in test/system/prometheus.

func TestSinkValues(t *testing.T) {
	var s MetricSink
	for i := range 200 {
		s.IncrCounterWithLabels([]string{"a", "counter"}, 2, []metrics.Label{{Name: "odd", Value: strconv.Itoa(i % 2)}})
		s.SetGauge([]string{"a", "gauge"}, float32(i))
		s.AddSample([]string{"a", "sample"}, float32(2*i))
	}
	for name, want := range map[string]float64{"a.counter": 400, "a_gauge": 199, "a.sample": 398, "a": 0} {
		if got := s.Value(name); got != want {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
}

func TestSinkIsBounded(t *testing.T) {
	var s MetricSink
	for i := range maxSeries + 3 {
		s.IncrCounter([]string{"n", strconv.Itoa(i)}, 1)
	}
	s.IncrCounter([]string{"n", "0"}, 1)
	if len(s.series) != maxSeries || s.dropped != 3 || s.Value("n.0") != 2 {
		t.Errorf("%d series, %d dropped, the first is %v", len(s.series), s.dropped, s.Value("n.0"))
	}
}

func TestSinkDoesNotAllocateForAKnownSeries(t *testing.T) {
	var s MetricSink
	key, labels := []string{"serf", "msgs", "sent"}, []metrics.Label{{Name: "network", Value: "lan"}}
	if n := testing.AllocsPerRun(100, func() { s.AddSampleWithLabels(key, 69, labels) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkSink(b *testing.B) {
	var s MetricSink
	key := []string{"memberlist", "udp", "sent"}
	for b.Loop() {
		s.IncrCounter(key, 69)
	}
}

func TestTwoNamesNeverShareALabel(t *testing.T) {
	for name, want := range map[string]string{"a": "a", `"a"`: `"a"`, "\xff": `"\xff"`, `"\xff"`: `"\"\\xff\""`} {
		if got := labelValue(name); got != want {
			t.Errorf("%q: %s, want %s", name, got, want)
		}
	}
}
