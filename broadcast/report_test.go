package broadcast_test

import (
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/status"
)

type missLines struct{ atomic.Uint64 }

func (m *missLines) Write(line []byte) (int, error) {
	m.Add(uint64(strings.Count(string(line), "Missed broadcasts of writer")))
	return len(line), nil
}

func TestStatsReachTheMetricsAndTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		conf, lines := config(network, "reader"), new(missLines)
		conf.LogOutput = lines
		reader, err := open(conf, nil)
		must(t, err)
		defer reader.bus.Memberlist().Shutdown()
		writer, err := open(config(network, "writer"), []string{"10.0.0.1"})
		must(t, err)
		defer writer.bus.Memberlist().Shutdown()
		// A third member confirms the messages, so that the writer does not repeat them, and the reader has to ask.
		third, err := open(config(network, "third"), []string{"10.0.0.1"})
		must(t, err)
		defer third.bus.Memberlist().Shutdown()
		time.Sleep(time.Second)
		in, out := status.NodeMetrics(reader.bus.Memberlist()), status.NodeMetrics(writer.bus.Memberlist())
		expect := func(sink *status.MetricSink, name string, want uint64) {
			t.Helper()
			if got := sink.Value("memberlist.broadcast." + name); got != float64(want) || want == 0 {
				t.Errorf("%s is %v, and %d in Stats; want the same, above 0", name, got, want)
			}
		}

		for _, outage := range []time.Duration{20 * time.Second, 2 * time.Minute, 2 * time.Minute} {
			network.Partition([]string{"reader"})
			time.Sleep(outage / 10)
			must(t, writer.invalidate("key"))
			time.Sleep(outage)
			network.Heal()
			time.Sleep(30 * time.Second)
		}
		expect(in, "missed", reader.bus.Stats().Missed)
		if misses := reader.bus.Stats().Missed; lines.Load() != 1 || misses != 2 {
			t.Errorf("%d lines for %d misses, want 1 for 2", lines.Load(), misses)
		}

		for _, empty := range []func(){func() { time.Sleep(time.Minute) }, func() { writer.bus.Memberlist().Shutdown() }} {
			for writer.bus.Send(make([]byte, 1000)) == nil {
			}
			synctest.Wait()
			expect(out, "queued", uint64(writer.bus.Stats().Queued))
			empty()
			synctest.Wait()
			if left := out.Value("memberlist.broadcast.queued"); left != 0 {
				t.Errorf("the gauge stays at %v", left)
			}
		}
		expect(out, "sent", writer.bus.Stats().Sent)
		expect(out, "refused", writer.bus.Stats().Refused)
		expect(in, "received", reader.bus.Stats().Received)
		expect(in, "repaired", reader.bus.Stats().Repaired)
	})
}

func TestOnlyABusHasTheSeriesOfTheDashboard(t *testing.T) {
	dashboard, err := os.ReadFile("../deploy/grafana-dashboard.json")
	must(t, err)
	names := regexp.MustCompile(`memberlist_broadcast_\w+`).FindAllString(string(dashboard), -1)
	if len(names) != 7 {
		t.Fatal("the dashboard has", names)
	}
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		scrape := func(list *memberlist.Memberlist) string {
			defer list.Shutdown()
			synctest.Wait()
			server := status.New(list, status.Options{Metrics: status.NodeMetrics(list)})
			defer server.Close()
			var text strings.Builder
			must(t, server.WriteMetrics(&text))
			return text.String()
		}
		bus, err := broadcast.Create(config(network, "bus"), broadcast.Options{})
		must(t, err)
		plain, err := memberlist.Create(config(network, "plain"))
		must(t, err)
		with, without := scrape(bus.Memberlist()), scrape(plain)
		for _, name := range names {
			if !strings.Contains(with, "\n"+name+" 0\n") || strings.Contains(without, name) {
				t.Errorf("%s must begin at 0 with a Bus, and be absent without one", name)
			}
		}
	})
}
