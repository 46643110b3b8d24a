package status

import (
	"io"
	"maps"
	"math"
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/version"
	"github.com/swimguard/memberlist/linkmap"
)

// mapWindow is the time span that the metrics between groups cover. At 60 probes a minute, P99
// needs five minutes.
const mapWindow = 10 * time.Minute

// rttBuckets are the histogram's upper bounds in seconds. They cover round trips from within a rack
// to a satellite link.
var rttBuckets = [...]float64{0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, math.Inf(1)}

// probeCounts counts this node's own probes by result and by round trip, for /metrics.
type probeCounts struct {
	mu      sync.Mutex
	results [memberlist.ProbeReceived]float64
	buckets [len(rttBuckets)]float64
	sum     time.Duration
}

func (c *probeCounts) add(p memberlist.Probe) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.Result < memberlist.ProbeReceived {
		c.results[p.Result]++
	}
	if p.Result == memberlist.ProbeFirst {
		i, _ := slices.BinarySearch(rttBuckets[:], p.RTT.Seconds())
		c.buckets[i]++
		c.sum += p.RTT
	}
}

func (c *probeCounts) write(out *exposition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	out.family("memberlist_probes_total", "counter", "Probes of this node, by the ping that was answered.")
	for result, n := range c.results {
		out.line("", label("result", memberlist.ProbeResult(result)), n)
	}
	out.family("memberlist_rtt_seconds", "histogram", "Round trips from this node to all others.")
	count := 0.0
	for i, n := range c.buckets {
		count += n
		out.line("_bucket", label("le", rttBuckets[i]), count)
	}
	out.line("_sum", "", c.sum.Seconds())
	out.line("_count", "", count)
}

// serveMetrics is GET /metrics, for Prometheus. It never starts the fetching of probe logs.
func (s *Server) serveMetrics(w http.ResponseWriter, _ *http.Request) {
	httpapi.Header(w, http.StatusOK, "text/plain; version=0.0.4; charset=utf-8")
	s.metrics().WriteTo(w)
}

// WriteMetrics writes the text of the path /metrics. After Close or the member's Shutdown it
// returns memberlist.ErrShutdown.
func (s *Server) WriteMetrics(w io.Writer) error {
	if s.ctx.Err() != nil {
		return memberlist.ErrShutdown
	}
	_, err := s.metrics().WriteTo(w)
	return err
}

func (s *Server) metrics() *exposition {
	var out exposition
	out.family("memberlist_build_info", "gauge", "Always 1. The labels have the versions of memberlist and of Go.")
	out.line("", label("version", version.String())+label("goversion", runtime.Version()), 1)
	states := s.countStates()
	out.family("memberlist_members", "gauge", "Members as this node sees them. Failed and left ones count for 24 hours.")
	for _, state := range slices.Sorted(maps.Values(stateWords)) {
		out.line("", label("state", state), states[state])
	}
	s.writeProblems(&out)
	s.probes.write(&out)
	if s.o.Map == MapAlways {
		writeGroups(&out, s.collector.groups())
		writeFindings(&out, s.Findings())
	}
	if s.o.Metrics != nil {
		s.o.Metrics.write(&out)
	}
	return &out
}

// The Server computes these two metrics for each request, and leaves out the sink's copies. So they
// are always current, and exist without a sink.
const (
	problemFamily     = "memberlist_problem"
	certificateFamily = "memberlist_certificate_seconds_left"
)

func (s *Server) writeProblems(out *exposition) {
	current := map[string]float64{}
	for _, p := range s.list.Status().Problems() {
		current[p.Code] = 1
	}
	out.family(problemFamily, "gauge", meter.Problem.Help)
	for _, k := range problem.All {
		out.line("", label("code", k.Code), current[k.Code])
	}
	for i, e := range layer.Of(s.list).Problems.Expiries() {
		if i == 0 {
			out.family(certificateFamily, "gauge", meter.CertificateLeft.Help)
		}
		out.line("", label("certificate", e.What), math.Floor(time.Until(e.Until).Seconds()))
	}
}

// groups returns the matrix between all groups for the last mapWindow. It is empty before
// collecting has begun.
func (c *collector) groups() *linkmap.Matrix {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); c.links != nil {
		if x, err := c.links.Matrix(linkmap.View{From: now.Add(-mapWindow), Until: now}); err == nil {
			return x
		}
	}
	return new(linkmap.Matrix)
}

// writeGroups writes the round trips and the loss between each pair of groups. It leaves out values
// that have too few samples, and those that the map does not show.
func writeGroups(out *exposition, x *linkmap.Matrix) {
	var loss exposition
	out.family("memberlist_map_rtt_seconds", "gauge", "Round trips between two groups in the last ten minutes.")
	loss.family("memberlist_map_loss_ratio", "gauge", "Share of the probes between two groups whose first ping got no ack, in the last ten minutes.")
	for i, from := range x.Places {
		for j, to := range x.Places {
			c := x.Cell(i, j)
			pair := label("from", labelValue(from.Group)) + label("to", labelValue(to.Group))
			for q, rtt := range [...]time.Duration{c.P50, c.P90, c.P99} {
				if rtt > 0 {
					out.line("", pair+label("quantile", quantiles[q]), rtt.Seconds())
				}
			}
			if showsLoss(&c) {
				loss.line("", pair, c.Loss())
			}
		}
	}
	loss.WriteTo(out)
}

func writeFindings(out *exposition, findings []linkmap.Finding) {
	var all []string
	for _, f := range findings {
		where := placeNames(f.Where)
		if len(f.Other) > 0 {
			where += " | " + placeNames(f.Other)
		}
		all = append(all, label("kind", f.Kind)+label("symptom", f.Symptom)+label("where", where))
	}
	slices.Sort(all)
	out.family("memberlist_trouble", "gauge", "1 for each fault that the map names now.")
	for _, labels := range slices.Compact(all) {
		out.line("", labels, 1)
	}
}

func placeNames(places []linkmap.Place) string {
	if len(places) == 0 {
		return "everywhere"
	}
	var names []string
	for _, p := range places {
		names = append(names, p.String())
	}
	return human.List(names, labelValue)
}

// labelValue returns name as a Prometheus label value, normally unchanged. A name that is not valid
// UTF-8 is quoted, because Prometheus refuses it. A name that looks like the result of such quoting
// is quoted too, so that two names never get the same label.
func labelValue(name string) string {
	for inner := name; utf8.ValidString(inner); {
		var err error
		inner, err = strconv.Unquote(inner)
		if err != nil {
			return name
		}
	}
	return strconv.Quote(name)
}
