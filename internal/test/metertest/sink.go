// Package metertest records the metrics that a Memberlist reports, for tests.
package metertest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	metrics "github.com/hashicorp/go-metrics"
)

// Sink records the metrics that have its Label, so that other Memberlists in the
// process do not interfere.
type Sink struct {
	metrics.BlackholeSink
	Label metrics.Label

	mu  sync.Mutex
	got []string
}

// NewSink returns a sink that receives all metrics of the process until the test ends.
func NewSink(t *testing.T) *Sink {
	t.Helper()
	conf := metrics.DefaultConfig("")
	conf.EnableHostname, conf.EnableRuntimeMetrics = false, false
	return NewSinkWith(t, conf)
}

// NewSinkWith is NewSink with another configuration of go-metrics.
func NewSinkWith(t *testing.T, conf *metrics.Config) *Sink {
	t.Helper()
	s := &Sink{Label: metrics.Label{Name: "test", Value: t.Name()}}
	Listen(t, conf, s)
	return s
}

// Listen makes any sink receive the metrics of the process until the test ends.
// Then reporting costs nothing again, as tests that count allocations expect.
func Listen(t *testing.T, conf *metrics.Config, sink metrics.MetricSink) {
	t.Helper()
	if _, err := metrics.NewGlobal(conf, sink); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(Silence)
}

// Silence ends listening.
func Silence() { metrics.Shutdown() }

// Lines returns what has been reported, one line each: type, name, number, and the
// labels besides Label.
func (s *Sink) Lines() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.got)
}

// Reasons returns the reasons for which something was dropped.
func (s *Sink) Reasons() (reasons []string) {
	for _, line := range s.Lines() {
		if reason, ok := strings.CutPrefix(line, "counter memberlist.dropped 1 reason="); ok {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}

// Forget drops what has been recorded.
func (s *Sink) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.got = nil
}

func (s *Sink) note(kind string, key []string, val float32, labels []metrics.Label) {
	if !slices.Contains(labels, s.Label) {
		return
	}
	line := fmt.Sprintf("%s %s %v", kind, strings.Join(key, "."), val)
	for _, l := range labels {
		if l != s.Label {
			line += " " + l.Name + "=" + l.Value
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.got = append(s.got, line)
}

func (s *Sink) SetGaugeWithLabels(key []string, val float32, labels []metrics.Label) {
	s.note("gauge", key, val, labels)
}

func (s *Sink) IncrCounterWithLabels(key []string, val float32, labels []metrics.Label) {
	s.note("counter", key, val, labels)
}

func (s *Sink) AddSampleWithLabels(key []string, val float32, labels []metrics.Label) {
	s.note("sample", key, val, labels)
}
