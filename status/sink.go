package status

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/reason"
)

const (
	// maxSeries is how many series a MetricSink keeps. This library reports about 130, plus up to
	// 256 for the names of user events and queries.
	maxSeries = 1024

	keptSamples = 128
)

// MetricSink is a sink of go-metrics for [Options.Metrics]. It gives the metrics the same names as
// the Prometheus sink of go-metrics does, but it never forgets one, and its quantiles are those of
// the last 128 samples. It keeps 1,024 series, and counts reports for further ones in
// memberlist_metrics_dropped_total.
//
// Programs get one from [NodeMetrics] or [GlobalMetrics], and read it with Value. The other methods
// are for go-metrics. The zero value is ready to use. The methods may be called from any goroutine,
// and allocate only for a new series.
type MetricSink struct {
	mu      sync.Mutex // taken in the packet path, so hold it briefly
	series  map[string]*series
	kinds   map[string]meter.Type // by name; Prometheus allows one type for each name
	dropped int
}

type series struct {
	name, labels string // as Prometheus writes them
	kind         meter.Type
	value        float64 // the sum, or a gauge's last value
	count        uint64
	samples      []float32 // a ring buffer of the last keptSamples values
}

// GlobalMetrics makes a MetricSink the global sink of go-metrics, and returns it. Later calls
// return the same one. It replaces a sink that the program has installed, so such a program uses
// NodeMetrics instead.
func GlobalMetrics() *MetricSink { return globalMetrics() }

var globalMetrics = sync.OnceValue(func() *MetricSink {
	s := new(MetricSink)
	// NewGlobal never fails.
	metrics.NewGlobal(&metrics.Config{FilterDefault: true, TimerGranularity: time.Millisecond}, s)
	return s
})

// NodeMetrics returns a sink that gets the metrics of this member from now on, with those of serf,
// broadcast and view on top of it, and without Config.MetricLabels. Later calls return the same
// one. The global sink gets what it got before.
func NodeMetrics(list *memberlist.Memberlist) *MetricSink {
	m := layer.Of(list).Meter
	sink := new(MetricSink)
	// Set the health score now, because the member reports it only when it changes.
	sink.SetGauge([]string{meter.HealthScore.Name}, float32(list.GetHealthScore()))
	if m.HasBus.Load() {
		sink.SetGauge([]string{meter.BroadcastQueued.Name}, 0)
		sink.SetGauge([]string{meter.BroadcastBacklog.Name}, 0)
	}
	m.SetNodeSink(sink)
	return m.NodeSink().(*MetricSink)
}

func (s *MetricSink) SetGauge(key []string, v float32)    { s.add(meter.Gauge, key, v, nil) }
func (s *MetricSink) IncrCounter(key []string, v float32) { s.add(meter.Counter, key, v, nil) }
func (s *MetricSink) AddSample(key []string, v float32)   { s.add(meter.Sample, key, v, nil) }

func (s *MetricSink) SetGaugeWithLabels(key []string, v float32, labels []metrics.Label) {
	s.add(meter.Gauge, key, v, labels)
}

func (s *MetricSink) IncrCounterWithLabels(key []string, v float32, labels []metrics.Label) {
	s.add(meter.Counter, key, v, labels)
}

func (s *MetricSink) AddSampleWithLabels(key []string, v float32, labels []metrics.Label) {
	s.add(meter.Sample, key, v, labels)
}

// EmitKey does nothing, because Prometheus has no such type.
func (s *MetricSink) EmitKey([]string, float32) {}

func (s *MetricSink) add(kind meter.Type, key []string, v float32, labels []metrics.Label) {
	id := appendName(make([]byte, 0, 256), key...)
	nameLen := len(id)
	for _, l := range labels {
		id = appendLabel(id, l.Name, l.Value)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.series[string(id)]
	if x == nil {
		x = s.createLocked(kind, string(id[:nameLen]), string(id[nameLen:]))
	}
	switch {
	case x == nil || x.kind != kind:
		s.dropped++
		return
	case kind == meter.Gauge:
		x.value = 0
	case kind == meter.Sample:
		x.samples[x.count%keptSamples] = v
	}
	x.value += float64(v)
	x.count++
}

// createLocked adds a series. It returns nil if the name is empty or already has another type, or
// if the sink is full.
func (s *MetricSink) createLocked(kind meter.Type, name, labels string) *series {
	other, ok := s.kinds[name]
	kindsClash := ok && other != kind
	if kindsClash || name == "" || len(s.series) == maxSeries {
		return nil
	}
	if s.series == nil {
		s.series, s.kinds = map[string]*series{}, map[string]meter.Type{}
	}
	x := &series{name: name, labels: labels, kind: kind}
	if kind == meter.Sample {
		x.samples = make([]float32, keptSamples)
	}
	s.series[name+labels], s.kinds[name] = x, kind
	return x
}

// Value returns a counter, a gauge or the newest sample, added up over its labels. The name is
// written as "memberlist.udp.sent" or as "memberlist_udp_sent".
func (s *MetricSink) Value(name string) (sum float64) {
	name = string(appendName(nil, name))
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.series {
		if x.name == name && x.kind == meter.Sample {
			sum += float64(x.samples[(x.count-1)%keptSamples])
		} else if x.name == name {
			sum += x.value
		}
	}
	return sum
}

func (s *MetricSink) write(out *exposition) {
	families, help := map[string][]series{}, map[string]string{}
	s.mu.Lock()
	dropped := s.dropped
	for _, x := range s.series {
		c := *x
		c.samples = slices.Clone(x.samples[:min(x.count, uint64(len(x.samples)))])
		families[x.name] = append(families[x.name], c)
	}
	// Write known series as 0 until they are first reported, or Prometheus would miss their first
	// increase.
	for _, why := range reason.All() {
		const name = "memberlist_dropped"
		if labels := label("reason", why); s.series[name+labels] == nil {
			families[name] = append(families[name], series{labels: labels, kind: meter.Counter})
		}
	}
	s.mu.Unlock()
	delete(families, problemFamily)
	delete(families, certificateFamily)
	hasBus := families[string(appendName(nil, meter.BroadcastQueued.Name))] != nil
	for _, m := range meter.All {
		name := string(appendName(nil, m.Name))
		help[name] = m.Help
		if m.OfBroadcast() && !hasBus {
			continue
		}
		// Write no zeros for module view: in a program without a view group, a lease of 0 would
		// raise an alert.
		if families[name] == nil && m.Labels == "" && !m.OfView() {
			families[name] = []series{{kind: m.Type}}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(families)) {
		family := families[name]
		slices.SortFunc(family, func(a, b series) int { return strings.Compare(a.labels, b.labels) })
		out.family(name, strings.Replace(string(family[0].kind), string(meter.Sample), "summary", 1), cmp.Or(help[name], "Reported to go-metrics."))
		for _, x := range family {
			x.write(out)
		}
	}
	out.family("memberlist_metrics_dropped_total", "counter", "Reports to go-metrics that are left out here: too many series, or two types for one name.")
	out.line("", "", float64(dropped))
}

func (x *series) write(out *exposition) {
	if x.kind != meter.Sample {
		out.line("", x.labels, x.value)
		return
	}
	slices.Sort(x.samples)
	for _, q := range quantiles {
		value := math.NaN()
		if len(x.samples) > 0 {
			value = float64(x.samples[int(math.Ceil(q*float64(len(x.samples))))-1])
		}
		out.line("", x.labels+label("quantile", q), value)
	}
	out.line("_sum", x.labels, x.value)
	out.line("_count", x.labels, float64(x.count))
}

var quantiles = [...]float64{0.5, 0.9, 0.99}

// exposition is text in the format that Prometheus scrapes.
type exposition struct {
	bytes.Buffer
	name string // the metric name from the last call of family
}

func (e *exposition) family(name, kind, help string) {
	e.name = name
	fmt.Fprintf(e, "# HELP %s %s\n# TYPE %[1]s %[3]s\n", name, help, kind)
}

// line writes one series of the current metric family. labels is a concatenation of results of the
// function label.
func (e *exposition) line(suffix, labels string, value float64) {
	if labels != "" {
		labels = "{" + labels[1:] + "}"
	}
	fmt.Fprintf(e, "%s%s%s %v\n", e.name, suffix, labels, value)
}

func label(name string, value any) string { return string(appendLabel(nil, name, fmt.Sprint(value))) }

// appendLabel appends a comma and name="value".
func appendLabel(b []byte, name, value string) []byte {
	b = append(appendName(append(b, ','), name), '=', '"')
	for _, r := range value {
		switch r {
		case '\n':
			b = append(b, '\\', 'n')
		case '\\', '"':
			b = append(b, '\\', byte(r))
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	return append(b, '"')
}

// appendName appends the parts to b, joined by underscores. Each byte that Prometheus does not
// allow in a name becomes an underscore too.
func appendName(b []byte, parts ...string) []byte {
	for i, part := range parts {
		if i > 0 {
			b = append(b, '_')
		}
		for j, c := range []byte(part) {
			isLower := 'a' <= c && c <= 'z'
			isUpper := 'A' <= c && c <= 'Z'
			isLaterDigit := '0' <= c && c <= '9' && i+j > 0 // a name must not begin with a digit
			if allowed := isLower || isUpper || isLaterDigit; !allowed {
				c = '_'
			}
			b = append(b, c)
		}
	}
	return b
}
