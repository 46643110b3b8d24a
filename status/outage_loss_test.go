package status_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/status"
)

func TestHiddenMemberHasLossAndNoOutage(t *testing.T) {
	inRacks(t, status.Options{Map: status.MapAlways}, func(t *testing.T, c *racks) {
		c.SetLink(memberlisttest.Any, "b2", memberlisttest.Faults{Latency: time.Millisecond, Loss: 0.8, StreamLoss: 0.8})
		time.Sleep(5 * time.Minute)
		m := read[status.Map](c, "/v1/map?show=loss&by=group&cells=yes&since=3m")
		if cell := m.Cells[1]; cell.Unanswered > cell.Lost/10 || cell.Outage {
			t.Errorf("rack a to rack b has %+v, want the unanswered probes of b2 as loss", cell)
		}
	})
}

// The logs of the others reach further back than the Server's knowledge of the failure.
func TestFailureBeforeTheServersStartIsNoLoss(t *testing.T) {
	inRacks(t, status.Options{}, func(t *testing.T, c *racks) {
		c.nodes["b2"].Shutdown()
		time.Sleep(2 * time.Minute)
		c.start("b2", func(*memberlist.Config) {})
		restarted := &racks{t: t, server: status.New(c.nodes["b2"].Memberlist(), status.Options{Serf: c.nodes["b2"], Map: status.MapAlways})}
		defer restarted.server.Close()
		time.Sleep(time.Minute)
		unanswered := 0
		for _, cell := range read[status.Map](restarted, "/v1/map?show=loss&by=group&cells=yes").Cells {
			unanswered += cell.Unanswered
			if cell.Lost > 0 {
				t.Errorf("got %+v, want no lost probe", cell)
			}
		}
		if unanswered == 0 {
			t.Error("the map has no unanswered probe, want those of b2")
		}
	})
}

func TestTimeThatJSONCannotHoldIsRefused(t *testing.T) {
	inRacks(t, status.Options{}, func(t *testing.T, c *racks) {
		for at, want := range map[string]int{
			"0000-01-01T00:00:00Z":        http.StatusBadRequest,
			"2000-01-02T00:00:00%2B24:00": http.StatusOK,
		} {
			if w := c.request("/v1/map?at=" + at); w.Code != want || w.Body.Len() == 0 {
				t.Errorf("at=%s: status %d with %d bytes, want %d and a body", at, w.Code, w.Body.Len(), want)
			}
		}
	})
}

// For the Server, rack b stays down, although it reaches rack c again.
func TestCutIsShownAlthoughTheServerIsCutOffNext(t *testing.T) {
	inRacks(t, status.Options{Map: status.MapAlways}, func(t *testing.T, c *racks) {
		c.Partition(membersOf("b"))
		time.Sleep(35 * time.Second)
		c.Partition(membersOf("a"))
		time.Sleep(2 * time.Minute)
		at := time.Now()
		c.Heal()
		time.Sleep(2 * time.Minute)
		m := read[status.Map](c, "/v1/map?show=loss&by=group&cells=yes"+atParam(at))
		if cell := m.Cells[5]; !cell.Outage {
			t.Errorf("rack b to rack c has %+v, want an outage", cell)
		}
	})
}
