package meter_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/test/metertest"
)

func TestMetricsHaveTheDocumentedNamesAndKinds(t *testing.T) {
	m := meter.New([]metrics.Label{{Name: "test", Value: t.Name()}})
	m.Report(meter.HealthScore, 1) // no sink yet: Report must look the sink up at each event
	s := metertest.NewSink(t)
	m.Report(meter.HealthScore, 3)
	m.Report(meter.QueueBroadcasts, 4)
	m.Report(meter.TCPAccept, 1)
	m.Report(meter.TCPConnect, 1)
	m.Report(meter.TCPSent, 5)
	m.Report(meter.UDPSent, 6)
	m.Report(meter.UDPReceived, 7)
	m.ReportStates([4]int{1, 2, 3, 4})
	m.Report(meter.SizeLocal, 1234)
	m.Report(meter.SizeRemote, 4321)
	m.Report(meter.DegradedProbe, 1)
	m.Report(meter.DegradedTimeout, 1)
	m.Report(meter.MsgAlive, 1)
	m.Report(meter.MsgSuspect, 1)
	m.Report(meter.MsgDead, 1)
	m.ReportCompression(meter.CompressAttempts, "lzw")
	m.ReportCompression(meter.CompressSkipped, "snappy")
	m.ReportCompression(meter.DecompressAttempts, "zip")
	m.ReportCompression(meter.DecompressErrors, "lzw")
	m.ReportDropped(reason.QueueFull)
	want := []string{
		"gauge memberlist.health.score 3",
		"sample memberlist.queue.broadcasts 4",
		"counter memberlist.tcp.accept 1",
		"counter memberlist.tcp.connect 1",
		"counter memberlist.tcp.sent 5",
		"counter memberlist.udp.sent 6",
		"counter memberlist.udp.received 7",
		"gauge memberlist.node.instances 1 node_state=alive",
		"gauge memberlist.node.instances 2 node_state=suspect",
		"gauge memberlist.node.instances 3 node_state=dead",
		"gauge memberlist.node.instances 4 node_state=left",
		"gauge memberlist.size.local 1234",
		"sample memberlist.size.remote 4321",
		"counter memberlist.degraded.probe 1",
		"counter memberlist.degraded.timeout 1",
		"counter memberlist.msg.alive 1",
		"counter memberlist.msg.suspect 1",
		"counter memberlist.msg.dead 1",
		"counter memberlist.compress.attempts_total 1 algo=lzw",
		"counter memberlist.compress.skipped_total 1 algo=snappy reason=size_worse_than_original",
		"counter memberlist.decompress.attempts_total 1 algo=unknown",
		"counter memberlist.decompress.errors_total 1 algo=lzw",
		"counter memberlist.dropped 1 reason=queue full",
	}
	if !slices.Equal(s.Lines(), want) {
		t.Errorf("got  %s\nwant %s", strings.Join(s.Lines(), "\n     "), strings.Join(want, "\n     "))
	}
}

func TestTimersReportMilliseconds(t *testing.T) {
	m := meter.New([]metrics.Label{{Name: "test", Value: t.Name()}})
	s := metertest.NewSink(t)
	m.ReportTime(meter.ProbeNode, 1500*time.Millisecond)
	m.ReportTime(meter.Gossip, 2*time.Second)
	m.ReportTime(meter.PushPullNode, 3*time.Second)
	var name string
	var ms float64
	for i, want := range []struct {
		name string
		ms   float64
	}{{"memberlist.probeNode", 1500}, {"memberlist.gossip", 2000}, {"memberlist.pushPullNode", 3000}} {
		if _, err := fmt.Sscanf(s.Lines()[i], "sample %s %g", &name, &ms); err != nil {
			t.Errorf("cannot parse %q as a sample: %v", s.Lines()[i], err)
		} else if name != want.name {
			t.Errorf("sample %d is named %s, want %s", i, name, want.name)
		} else if ms < want.ms || ms > want.ms+1000 {
			t.Errorf("%s = %v ms, want %v to %v", name, ms, want.ms, want.ms+1000)
		}
	}
}

// go-metrics appends to the slices that it is given. With spare capacity, two
// goroutines would write to the same array (run with -race).
func TestLabelsAreCopiedWithoutSpareCapacity(t *testing.T) {
	labels := make([]metrics.Label, 1, 8)
	labels[0] = metrics.Label{Name: "test", Value: t.Name()}
	m := meter.New(labels)
	labels[0].Value = "changed"
	conf := metrics.DefaultConfig("service")
	conf.EnableRuntimeMetrics, conf.EnableHostnameLabel, conf.EnableServiceLabel, conf.EnableTypePrefix = false, true, true, true
	s := metertest.NewSinkWith(t, conf)
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for range 100 {
				m.Report(meter.TCPAccept, 1)
				m.ReportStates([4]int{})
				m.ReportDropped(reason.Label)
			}
		})
	}
	wg.Wait()
	if len(s.Lines()) != 4*100*6 {
		t.Errorf("%d events", len(s.Lines()))
	}
}

// Counters per packet must cost nothing in the many programs that have no sink.
func TestMetricsWithoutASinkDoNotAllocate(t *testing.T) {
	metertest.Silence()
	for _, labels := range [][]metrics.Label{nil, {}} {
		m := meter.New(labels)
		for name, f := range map[string]func(){
			"a counter": func() { m.Report(meter.UDPSent, 1400) },
			"another":   func() { m.Report(meter.MsgAlive, 1) },
			"a time":    func() { m.ReportTime(meter.ProbeNode, time.Second) },
		} {
			if n := testing.AllocsPerRun(100, f); n != 0 {
				t.Errorf("%s: %v allocations", name, n)
			}
		}
	}
}
