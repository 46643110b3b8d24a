package prometheus

import (
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"
	theirs "github.com/hashicorp/go-metrics/prometheus"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/status"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// series has the values by name{labels}.
type series map[string]float64

func (s series) with(part string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(name string) bool { return !strings.Contains(name, part) })
}

func scrape(t *testing.T, h http.Handler) series {
	t.Helper()
	w, parser, all := httptest.NewRecorder(), expfmt.NewTextParser(model.LegacyValidation), series{}
	h.ServeHTTP(w, httptest.NewRequest("GET", "http://localhost/metrics", nil))
	families, err := parser.TextToMetricFamilies(w.Body)
	must(t, err)
	samples, err := expfmt.ExtractSamples(&expfmt.DecodeOptions{}, slices.Collect(maps.Values(families))...)
	must(t, err)
	for _, s := range samples {
		all[s.Metric.String()] = float64(s.Value)
	}
	if len(all) != len(samples) {
		t.Errorf("a series is there twice: %v", samples)
	}
	return all
}

// cluster starts members with a round trip of 2 ms, and returns the Server of the first. In a large cluster the others only answer.
func cluster(t *testing.T, names []string, o status.Options) (*status.Server, []*memberlist.Memberlist, *memberlisttest.Network) {
	c := memberlisttest.NewCluster(t, 0, func(conf *memberlist.Config) {
		conf.Wires, conf.LogOutput = 0, io.Discard
		if conf.Name != names[0] && len(names) > 100 {
			conf.ProbeInterval, conf.GossipInterval, conf.PushPullInterval = 0, 0, 0
		}
	})
	c.Network.SetFaults(memberlisttest.Faults{Latency: time.Millisecond})
	for _, name := range names {
		c.Add(name)
	}
	lists := c.Members()
	s := status.New(lists[0], o)
	t.Cleanup(s.Close)
	time.Sleep(time.Minute)
	return s, lists, c.Network
}

func TestSeriesDoNotGrowWithTheCluster(t *testing.T) {
	var found [][]string
	for _, n := range []int{10, 1000} {
		synctest.Test(t, func(t *testing.T) {
			sink, names := new(status.MetricSink), make([]string, n)
			metrics.NewGlobal(&metrics.Config{FilterDefault: true, TimerGranularity: time.Millisecond}, sink)
			for i := range names {
				names[i] = fmt.Sprint("n", i)
			}
			s, _, _ := cluster(t, names, status.Options{Metrics: sink})
			all := scrape(t, s)
			found = append(found, all.with(""))
			t.Logf("%d members: %d series", n, len(all))
			probes := all[`memberlist_probes_total{result="first"}`]
			for name, want := range (series{
				`memberlist_members{state="alive"}`: float64(n), `memberlist_rtt_seconds_count`: max(probes, 50), `memberlist_rtt_seconds_sum`: probes * 0.002,
				`memberlist_rtt_seconds_bucket{le="0.001"}`: 0, `memberlist_rtt_seconds_bucket{le="0.0025"}`: probes,
			}) {
				if got, ok := all[name]; !ok || math.Abs(got-want) > 0.03*want {
					t.Errorf("%s is %v, want %v", name, got, want)
				}
			}
		})
	}
	if !slices.Equal(found[0], found[1]) {
		t.Errorf("the series differ:\n%v\n%v", found[0], found[1])
	}
}

func TestScrapeDoesNotStartCollecting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, network := cluster(t, []string{"a", "b", "c"}, status.Options{})
		time.Sleep(time.Minute)
		before := network.Stats().Sent
		all := scrape(t, s)
		time.Sleep(10 * time.Second)
		if sent := network.Stats().Sent - before; sent != 3*10*2 || len(all.with("_map_")) > 0 {
			t.Errorf("%d packets for 30 probes; %v", sent, all.with("_map_"))
		}
	})
}

func TestGroupsWithHostileNamesComeAndGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := []string{"a\\", "\xff", "\xfe", "evil\"} 1\nforged 1\n#", "leaves"}
		s, lists, _ := cluster(t, names, status.Options{Map: status.MapAlways, Group: func(n *memberlist.Node) string { return n.Name }})
		all := scrape(t, s)
		if rtt := all[`memberlist_map_rtt_seconds{from="a\\", quantile="0.5", to="leaves"}`]; len(all.with("loss_ratio")) != 5*4 || math.Abs(rtt-0.002) > 0.0001 {
			t.Errorf("got %v", all)
		}
		lists[3].Shutdown()
		must(t, lists[4].Leave(time.Minute))
		time.Sleep(time.Minute)
		all = scrape(t, s)
		if trouble := all.with("trouble"); len(trouble) != 1 || !strings.Contains(trouble[0], "evil") || len(all.with("leaves")) > 0 || all["forged"] != 0 {
			t.Errorf("got %v", all)
		}
	})
}

func TestLabelsHaveTheNamesAsTheyAre(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		labels := map[string]string{"a": "a", "US East": "US East", `"Zürich"`: `"Zürich"`, "\xff": `"\xff"`, `"\xff"`: `"\"\\xff\""`}
		names := append([]string{"first"}, slices.Sorted(maps.Keys(labels))...)
		s, lists, _ := cluster(t, names, status.Options{Map: status.MapAlways, Group: func(n *memberlist.Node) string { return n.Name }})
		all := scrape(t, s)
		for _, label := range labels {
			for _, want := range []string{fmt.Sprintf(`loss_ratio{from="first", to=%q}`, label), fmt.Sprintf(`loss_ratio{from=%q, to="first"}`, label)} {
				if len(all.with(want)) != 1 {
					t.Errorf("no %s in %q", want, all.with("loss_ratio"))
				}
			}
		}
		lists[slices.Index(names, "US East")].Shutdown()
		time.Sleep(time.Minute)
		all = scrape(t, s)
		if len(all.with(`where="US East"`)) != 1 {
			t.Errorf("got %q", all.with("trouble"))
		}
	})
}

// The names and types that releases have offered must stay, so promtool's objections to them do too.
func TestPromtoolObjectsOnlyToReleasedNames(t *testing.T) {
	released := regexp.MustCompile(`(?m)^(\w+ counter metrics should have "_total" suffix|memberlist_map_rtt_seconds non-summary .*|` +
		`(memberlist_(probe|pushPull)Node|serf_queue_\w+|serf_snapshot_appendLine) .*camelCase.*|serf_coordinate_adjustment_ms .*abbreviated units)\n`)
	lint, w := command(t, "promtool", "check", "metrics"), httptest.NewRecorder()
	synctest.Test(t, func(t *testing.T) {
		sink := new(status.MetricSink)
		sink.IncrCounter([]string{"serf", "events", "deploy"}, 1)
		s, _, _ := cluster(t, []string{"a", "b"}, status.Options{Map: status.MapAlways, Metrics: sink, Group: func(n *memberlist.Node) string { return n.Name }})
		s.ServeHTTP(w, httptest.NewRequest("GET", "http://localhost/metrics", nil))
	})
	if !regexp.MustCompile(`(?m)^memberlist_build_info\{version=".+",goversion="go.+"\} 1$`).Match(w.Body.Bytes()) {
		t.Errorf("no build information in:\n%s", w.Body)
	}
	lint.Stdin, lint.Stdout, lint.Stderr = w.Body, nil, nil
	out, err := lint.CombinedOutput()
	if rest := released.ReplaceAll(out, nil); len(rest) > 0 || err != nil && len(out) == 0 {
		t.Errorf("%v: %s", err, rest)
	}
}

func TestNamesAndValuesAreThoseOfTheSinkOfGoMetrics(t *testing.T) {
	registry, ours := prometheus.NewRegistry(), new(status.MetricSink)
	reference, err := theirs.NewPrometheusSinkFrom(theirs.PrometheusOpts{Registerer: registry})
	must(t, err)
	both := metrics.FanoutSink{ours, reference}
	report := map[meter.Type]func([]string, float32, []metrics.Label){
		meter.Counter: both.IncrCounterWithLabels, meter.Gauge: both.SetGaugeWithLabels, meter.Sample: both.AddSampleWithLabels,
	}
	for _, m := range meter.All {
		if m == meter.Problem || m == meter.CertificateLeft {
			continue // the Server takes these from its node, and not from the sink
		}
		for _, value := range []float32{3, 1, 2} {
			report[m.Type](strings.Split(m.Name, "."), value, []metrics.Label{{Name: "network", Value: "\"a\\\n"}})
		}
	}
	want := scrape(t, promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))

	// The names of user events come from the network.
	ours.IncrCounter([]string{"serf", "events", "a\n{\xff"}, 1)
	ours.IncrCounter([]string{"serf", "events", "a}\" "}, 1)
	ours.SetGauge([]string{"serf", "events"}, 1)
	want["serf_events_a___"], want["memberlist_metrics_dropped_total"] = 2, 1

	synctest.Test(t, func(t *testing.T) {
		s, _, _ := cluster(t, []string{"a"}, status.Options{Metrics: ours})
		got := scrape(t, s)
		for name, value := range want {
			if got[name] != value {
				t.Errorf("%s is %v, want %v", name, got[name], value)
			}
		}
		if n := len(got.with("network")); n != len(want)-2 {
			t.Errorf("%d series, want %d", n, len(want)-2)
		}
	})
}
