package status_test

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/status"
)

func readUnguarded[T any](t *testing.T, s *status.Server, path string) (value T) {
	t.Helper()
	w := httptest.NewRecorder()
	s.Unguarded().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	if w.Code != http.StatusOK || json.Unmarshal(w.Body.Bytes(), &value) != nil {
		t.Fatalf("GET %s: status %d, body %s; want 200 and a %T as JSON", path, w.Code, w.Body, value)
	}
	return value
}

func atParam(t time.Time) string { return "&at=" + t.UTC().Format(time.RFC3339Nano) }

// outage stops the members for two minutes, and then lets them run for two minutes. It returns when
// they were started again.
func (c *racks) outage(names ...string) time.Time {
	for _, name := range names {
		c.nodes[name].Shutdown()
	}
	time.Sleep(2 * time.Minute)
	back := time.Now()
	for _, name := range names {
		c.start(name, func(*memberlist.Config) {})
	}
	time.Sleep(2 * time.Minute)
	return back
}

func TestReportSaysSinceWhenFailuresAreKnown(t *testing.T) {
	inRacks(t, status.Options{}, func(t *testing.T, c *racks) {
		want := time.Now().Add(-2 * time.Minute)
		for _, path := range []string{"/v1/findings", "/v1/map"} {
			if got := readUnguarded[status.Report](t, c.server, path).FailuresSince; !got.Equal(want) {
				t.Errorf("%s: failures are known since %v, want the server's start at %v", path, got, want)
			}
		}
	})
}

func TestExplanationOfAPastTime(t *testing.T) {
	inRacks(t, status.Options{Map: status.MapAlways}, func(t *testing.T, c *racks) {
		before := time.Now()
		during := c.outage("b2").Add(-time.Second)
		then := readUnguarded[status.Explanation](t, c.server, "/v1/explain?member=b2"+atParam(during))
		if then.State != "failed" || then.Cause == "" || then.Probes != 0 || len(then.Findings) != 1 {
			t.Errorf("during the outage: %+v; want failed, with a cause and a finding, and without measurements", then)
		}
		if n := len(then.Evidence); n == 0 || then.Evidence[n-1].At.After(during) {
			t.Errorf("the evidence at %v is %v; want some, and none that is later", during, then.Evidence)
		}
		if got := readUnguarded[status.Map](t, c.server, "/v1/map?"+atParam(during)).Findings; len(got) != 1 {
			t.Errorf("the map of that time has the findings %+v; want the one about b2", got)
		}

		c.nodes["b2"].Shutdown()
		time.Sleep(time.Minute)
		then = readUnguarded[status.Explanation](t, c.server, "/v1/explain?member=b2"+atParam(before))
		if then.State != "alive" || then.Cause != "" || len(then.Evidence)+len(then.Findings) != 0 {
			t.Errorf("before both outages: %+v; want alive, and nothing else", then)
		}
	})
}

func TestFindingThatHasEnded(t *testing.T) {
	inRacks(t, status.Options{Map: status.MapAlways}, func(t *testing.T, c *racks) {
		before := time.Now()
		back := c.outage("b2")
		const path = "/v1/findings?ended=host+b2"
		got := readUnguarded[status.Report](t, c.server, path).Ended
		if got == nil || !strings.Contains(got.Text, "b2") || got.Until.Sub(back).Abs() > 2*time.Second || !got.LastSeen.Before(got.Until) {
			t.Errorf("the ended finding is %+v; want one about b2 that was last seen before its end at about %v", got, back)
		}
		for _, at := range []time.Time{before, back.Add(-time.Second)} {
			if got := readUnguarded[status.Report](t, c.server, path+atParam(at)).Ended; got != nil {
				t.Errorf("at %v the ended finding is %+v; want none before %v", at, got, back)
			}
		}
	})
}

func TestTimeWithoutViewersIsUnknown(t *testing.T) {
	inRacks(t, status.Options{}, func(t *testing.T, c *racks) {
		c.nodes["b2"].Shutdown()
		time.Sleep(time.Minute)
		readUnguarded[status.Report](t, c.server, "/v1/findings")
		time.Sleep(2 * time.Minute)
		c.start("b2", func(*memberlist.Config) {})
		time.Sleep(time.Minute)
		if got := readUnguarded[status.Report](t, c.server, "/v1/findings?ended=host+b2").Ended; got == nil || !got.Until.IsZero() {
			t.Errorf("a finding that has ended while nobody looked: %+v; want it, without the time of its end", got)
		}
	})
}

func TestHistoryShowsAnOutageWithoutProbes(t *testing.T) {
	inRacks(t, status.Options{Map: status.MapAlways}, func(t *testing.T, c *racks) {
		c.outage("b1", "b2", "b3", "c1")
		for ends, want := range map[string]string{
			"from_group=a&to_group=b": ".xxx.",
			"from_group=b&to_group=a": ".xxx.",
			"from=a1&to=c1":           ".xxx.",
			"from_group=a&to_group=c": ".....",
		} {
			// The first slot ends 10 s before the outage, and the fourth has its last 10 s.
			path := "/v1/history?since=5m&slots=5&" + ends + atParam(time.Now().Add(-10*time.Second))
			got := ""
			for _, slot := range readUnguarded[[]linkmap.Slot](t, c.server, path) {
				if slot.Unreachable {
					got += "x"
				} else {
					got += "."
				}
			}
			if got != want {
				t.Errorf("%s: the unreachable slots are %s, want %s", ends, got, want)
			}
		}
	})
}

func TestRackThatWasCutOffHasAnOutageOnlyToTheOthers(t *testing.T) {
	inRacks(t, status.Options{Map: status.MapAlways}, func(t *testing.T, c *racks) {
		c.Partition([]string{"b1", "b2", "b3"})
		time.Sleep(2 * time.Minute)
		c.Heal()
		time.Sleep(2 * time.Minute)
		m := read[status.Map](c, "/v1/map?show=loss")
		metrics := c.request("/metrics").Body.String()
		for i, marks := range m.Marks {
			from, to := m.Places[i/3].Group, m.Places[i%3].Group
			series := fmt.Sprintf("memberlist_map_loss_ratio{from=%q,to=%q} ", from, to)
			got := fmt.Sprint(marks, m.Values[i], strings.Contains(metrics, series))
			want := "0 0 true"
			if (from == "b") != (to == "b") {
				want = fmt.Sprint(status.MarkOutage, 255, false)
			}
			if got != want {
				t.Errorf("%s to %s: the marks, the value and whether it has a metric are %s, want %s", from, to, got, want)
			}
		}
		for ends, want := range map[string]bool{"to_group=b": true, "from_group=b&to_group=b": false, "from=b1&to=b2": false} {
			slots := read[[]linkmap.Slot](c, "/v1/history?since=5m&slots=5&"+ends)
			if got := slots[2].Unreachable; got != want {
				t.Errorf("%s: in the second minute of the cut, unreachable is %v, want %v", ends, got, want)
			}
		}
	})
}

func TestHostThatFailsIsNoLoss(t *testing.T) {
	inRacks(t, status.Options{Map: status.MapAlways}, func(t *testing.T, c *racks) {
		c.Partition([]string{"b2"})
		for second := range 90 {
			time.Sleep(time.Second)
			if second == 60 {
				c.Heal()
			}
			for i, cell := range read[status.Map](c, "/v1/map?cells=yes&since=1m&wait=0s").Cells {
				if cell.Loss() > 0.02 || cell.Outage {
					t.Fatalf("after %d s, cell %d is %+v; want no outage, and a loss of at most 2 %%", second, i, cell)
				}
			}
		}
		if pair := read[status.Pair](c, "/v1/pair?from=b2&to=c1"); pair.There.Lost+pair.Back.Lost > 0 {
			t.Errorf("the logs of the pair have %+v and %+v; want no lost probe", pair.There, pair.Back)
		}
	})
}

func TestShortCutIsTheSameLossEverywhere(t *testing.T) {
	inRacks(t, status.Options{Map: status.MapAlways}, func(t *testing.T, c *racks) {
		// The probe that is in flight, or the next one, gets no answer at all.
		c.Partition([]string{"a1"})
		time.Sleep(2500 * time.Millisecond)
		c.Heal()
		time.Sleep(20 * time.Second)
		m := read[status.Map](c, "/v1/map?by=member&cells=yes")
		total := 0
		for i, member := range c.server.Members()[1:] {
			inTable := int(math.Round(member.Loss * float64(member.Probes)))
			inPair := read[status.Pair](c, "/v1/pair?to="+member.Name).There.Lost
			if inMap := m.Cells[1+i].Lost; inMap != inTable || inPair != inTable {
				t.Errorf("%s has lost %d probes in the map, %d in the table and %d as a pair; want the same", member.Name, inMap, inTable, inPair)
			}
			total += inTable
		}
		if total == 0 {
			t.Error("no probe counts as lost; want those of the cut")
		}
	})
}

func TestLastMemberKnowsWhetherThePortsOfTheOthersRefused(t *testing.T) {
	for _, killed := range []bool{true, false} {
		atSite(t, layout{3, 1, 0}, status.MapAlways, func(t *testing.T, c *site) {
			time.Sleep(time.Minute)
			if !killed {
				c.Partition([]string{"n0"})
			}
			c.lists[1].Shutdown()
			c.lists[2].Shutdown()
			time.Sleep(3 * time.Minute)
			for _, when := range []string{"", atParam(time.Now().Add(-time.Second))} {
				for _, m := range read[[]status.Member](&c.racks, "/v1/members?"+when)[1:] {
					if m.State != "failed" || m.Refused != killed {
						t.Errorf("%s%s is %s, and Refused is %v; want failed and %v", m.Name, when, m.State, m.Refused, killed)
					}
				}
			}
			if got, want := inShort(c.server.Findings()), "down host[n0]"; got != want {
				t.Errorf("the findings are %q, want %q", got, want)
			}
		})
	}
}
