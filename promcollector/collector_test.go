package promcollector_test

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/promcollector"
	"github.com/swimguard/memberlist/serf"
)

func ExampleNew() {
	list, err := memberlist.Create(memberlist.DefaultLANConfig())
	if err != nil {
		log.Fatal(err)
	}
	prometheus.MustRegister(promcollector.New(list))
	http.Handle("/metrics", promhttp.Handler())
}

func TestEachInstanceHasItsOwnSeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, registry := memberlisttest.New(memberlisttest.Options{}), prometheus.NewPedanticRegistry()
		defer network.Close()
		start := func(name string, seeds ...string) *serf.Serf {
			c := serf.DefaultConfig()
			c.NodeName, c.LogOutput, c.MemberlistConfig.LogOutput, c.MemberlistConfig.Transport = name, io.Discard, io.Discard, network.Transport(name)
			c.MetricLabels = append(c.MetricLabels, struct{ Name, Value string }{"node", name})
			s, err := serf.Create(c)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { s.Shutdown() })
			prometheus.WrapRegistererWith(prometheus.Labels{"node": name}, registry).MustRegister(promcollector.New(s.Memberlist()))
			s.Join(seeds, false)
			return s
		}
		start("a")
		start("alone").Shutdown()
		start("alone")
		start("b", "10.0.0.1:7946").UserEvent("odd \"name\"\n\xff", nil, false)
		time.Sleep(time.Minute)

		w := httptest.NewRecorder()
		promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
		for _, want := range []string{
			`memberlist_members{node="a",state="alive"} 2`, `memberlist_members{node="alone",state="alive"} 1`,
			`serf_events{node="a"} 1`, `serf_events{node="alone"} 0`, `memberlist_udp_sent{node="alone"} 0`,
			`memberlist_health_score{node="b"} 0`, `memberlist_rtt_seconds_bucket{node="alone",le="+Inf"} 0`,
		} {
			if strings.Count(w.Body.String(), want+"\n") != 1 {
				t.Fatalf("not one %s in:\n%s", want, w.Body)
			}
		}
		if strings.Contains(w.Body.String(), `memberlist_udp_sent{node="a"} 0`) {
			t.Error("a has sent nothing")
		}
	})
}
