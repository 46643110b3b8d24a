package status_test

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/status"
)

// slowPair is the members a and b, which probe once in ten minutes and do nothing else. a has the Server.
func slowPair(t *testing.T, f func(t *testing.T, c *racks, a, b *memberlist.Memberlist)) {
	synctest.Test(t, func(t *testing.T) {
		cluster := memberlisttest.NewCluster(t, 0, func(conf *memberlist.Config) {
			conf.Wires, conf.LogOutput = 0, io.Discard
			conf.ProbeInterval, conf.ProbeHistory, conf.PushPullInterval, conf.HealInterval = 10*time.Minute, time.Hour, 0, -1
		})
		c := &racks{t: t, Network: cluster.Network}
		c.SetFaults(memberlisttest.Faults{Latency: time.Millisecond})
		a, b := cluster.Add("a"), cluster.Add("b")
		c.server = status.New(a, status.Options{SlowLinks: true})
		defer c.server.Close()
		f(t, c, a, b)
	})
}

// Each wait for a timer allocates, and so does each copy of the table.
func TestUnreadServerDoesNotPoll(t *testing.T) {
	slowPair(t, func(t *testing.T, _ *racks, _, _ *memberlist.Memberlist) {
		if n := testing.AllocsPerRun(1, func() { time.Sleep(time.Hour) }); n > 1800 {
			t.Errorf("%v allocations in an hour with 12 probes, want less than one in two seconds", n)
		}
	})
}

func TestProbeShowsAsSoonAsItHasEnded(t *testing.T) {
	slowPair(t, func(t *testing.T, c *racks, a, _ *memberlist.Memberlist) {
		for probes := 0; probes < 2; {
			time.Sleep(time.Second)
			synctest.Wait()
			log, _ := a.Probes(0)
			probes = 0
			for _, p := range log {
				if p.Result == memberlist.ProbeFirst {
					probes++
				}
			}
			if b := c.server.Members()[1]; b.Probes != probes || probes > 0 && b.RTT != 2*time.Millisecond {
				t.Fatalf("after %d probes: %+v", probes, b)
			}
		}
		if text := c.request("/metrics").Body.String(); !strings.Contains(text, "\nmemberlist_rtt_seconds_count 2\n") {
			t.Errorf("the metrics after two probes lack memberlist_rtt_seconds_count 2:\n%s", text)
		}
	})
}

func TestMemberThatHasLeftIsShownForADay(t *testing.T) {
	slowPair(t, func(t *testing.T, c *racks, _, b *memberlist.Memberlist) {
		if err := b.Leave(time.Minute); err != nil {
			t.Fatal(err)
		}
		b.Shutdown()
		var shown []int
		for _, d := range []time.Duration{23 * time.Hour, 2 * time.Hour} {
			time.Sleep(d)
			shown = append(shown, len(c.server.Members()))
		}
		if fmt.Sprint(shown) != "[2 1]" {
			t.Errorf("members after 23 and 25 hours: %v", shown)
		}
	})
}
