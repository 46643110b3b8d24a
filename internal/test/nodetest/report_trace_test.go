package nodetest_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

func TestLogTellsAWrongAddressFromBlockedUDP(t *testing.T) {
	for _, tt := range []struct {
		suspect, reached bool
		want             string
	}{{true, false, "others do not reach"}, {true, true, "packets are lost"}, {false, false, "packets are lost"}} {
		synctest.Test(t, func(t *testing.T) {
			c := nodetest.MockConfig(new(memberlist.MockNetwork), "a")
			lines := new(nodetest.LogLines)
			c.Logger, c.Slog = nil, slog.New(slog.NewTextHandler(lines, nil))
			m := nodetest.Start(t, c)
			r := nodetest.PartOf[report.Reporter](m)
			trace := func(kind swim.TraceKind) {
				r.Trace(&swim.TraceEvent{Kind: kind, Node: "b"}, time.Now(), nodetest.PartOf[driver.Driver](m))
			}
			time.Sleep(time.Minute)
			if tt.suspect {
				trace(swim.TraceRefuted)
			}
			if tt.reached {
				r.Connections.Reached()
			}
			trace(swim.TraceStreamSaved)
			if !strings.Contains(lines.Text(), tt.want) {
				t.Errorf("%+v: the log lacks %q:\n%s", tt, tt.want, lines.Text())
			}
		})
	}
}

func TestLossAndProblemsReachTheLogAndTheGlobalSink(t *testing.T) {
	sink, lines := metertest.NewSink(t), new(nodetest.LogLines)
	r := report.New(report.Settings{}, logs.New(slog.New(slog.NewTextHandler(lines, nil)), nil, nil), meter.New([]metrics.Label{sink.Label}), nil)
	r.Trace(&swim.TraceEvent{Kind: swim.TraceLossy}, time.Now(), nil)
	r.Trace(&swim.TraceEvent{Kind: swim.TraceLossEnded}, time.Now(), nil)
	r.Problems([]problem.Sign{{Kind: problem.UDPBlocked}})
	got := fmt.Sprint(sink.Lines(), lines.Text())
	for _, want := range []string{meter.Lossy.Name + " 1", "problem 1 code=udp-blocked", "no longer hidden"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing:\n%s", want, got)
		}
	}
}

func TestProblemIsLoggedWithoutACallOfStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.MockConfig(new(memberlist.MockNetwork), "a")
		lines := nodetest.RecordLog(c)
		m := nodetest.Start(t, c)
		time.Sleep(time.Minute)
		layer.Of(m).Problems.Raise("test", problem.Storage, "the disk is full", 0)
		time.Sleep(time.Minute)
		if strings.Count(lines.Text(), "the disk is full") != 1 {
			t.Errorf("the log must say \"the disk is full\" once:\n%s", lines.Text())
		}
	})
}
