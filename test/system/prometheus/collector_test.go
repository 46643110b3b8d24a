package prometheus

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/promcollector"
	"github.com/swimguard/memberlist/status"
)

func handlerOf(c prometheus.Collector) http.Handler {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(c)
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
}

func TestCollectorHasTheSeriesOfThePage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := status.Options{Map: status.MapAlways, Metrics: new(status.MetricSink), Group: func(n *memberlist.Node) string { return n.Name }}
		s, _, _ := cluster(t, []string{"a", "\xff", "evil\"} 1\n"}, o)
		synctest.Wait()
		if got, want := scrape(t, handlerOf(promcollector.ForServer(s))), scrape(t, s); len(got) < 100 || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%v\nwant %v", got, want)
		}
	})
}

// A real Prometheus scrapes the registries of four members in two racks. Then one rack stops.
func TestAlertsAndDashboardWorkOnTheCollector(t *testing.T) {
	t.Parallel()
	var lists []*memberlist.Memberlist
	var targets []string
	for i := range 4 {
		c := memberlist.DefaultLANConfig()
		c.Name, c.BindAddr, c.BindPort, c.LogOutput = fmt.Sprintf("r%d-%d", i/2, i), "127.0.0.1", 0, io.Discard
		list, err := memberlist.Create(c)
		must(t, err)
		defer list.Shutdown()
		collector := promcollector.New(list)
		if i == 0 {
			rack := func(n *memberlist.Node) string { return n.Name[:2] }
			collector = promcollector.ForServer(status.New(list, status.Options{Metrics: status.NodeMetrics(list), Map: status.MapAlways, Group: rack}))
		}
		server := httptest.NewServer(handlerOf(collector))
		defer server.Close()
		lists, targets = append(lists, list), append(targets, server.Listener.Addr().String())
		_, err = list.Join([]string{lists[0].LocalNode().Address()})
		must(t, err)
	}
	// A member on its own has a problem for the dashboard to show: it has a key, and accepts plaintext.
	c := memberlist.DefaultLANConfig()
	c.BindAddr = "127.0.0.1"
	c.BindPort = 0
	c.LogOutput = io.Discard
	c.SecretKey = make([]byte, 16)
	c.GossipVerifyIncoming = false
	lone, err := memberlist.Create(c)
	must(t, err)
	defer lone.Shutdown()
	server := httptest.NewServer(handlerOf(promcollector.New(lone)))
	defer server.Close()
	web := startPrometheus(t, append(targets, server.Listener.Addr().String()))
	awaitData(t, web, "count(memberlist_udp_received > 0) == 4")
	awaitData(t, web, "count(memberlist_map_rtt_seconds) >= 4")
	lists[2].Shutdown()
	lists[3].Shutdown()
	for _, query := range dashboardQueries(t) {
		if !strings.Contains(query, "memberlist_handler_") { // only the agent has event handlers
			awaitData(t, web, query)
		}
	}
	awaitData(t, web, `ALERTS{alertname="MemberlistMembersFailed"}`)
	awaitData(t, web, `ALERTS{alertname="MemberlistTrouble", where="r1"}`)
}
