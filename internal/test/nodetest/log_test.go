package nodetest

import (
	"fmt"
	"log"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/metertest"
)

// Programs parse the log, so each line is one Write of a known form.
func TestEveryLogLineOfALifeHasTheKnownForm(t *testing.T) {
	known := regexp.MustCompile(`^\[(DEBUG|INFO|WARN|ERR)\] memberlist: [^\n]+\n$`)
	synctest.Test(t, func(t *testing.T) {
		w := &LogLines{}
		a, b := Pair(t, func(_ int, c *memberlist.Config) { c.Logger = log.New(w, "", 0) })
		if _, err := a.Join([]string{"/nobody", "127.0.0.1:999"}); err == nil {
			t.Error("joined nobody")
		}
		b.Shutdown() // without Leave, so that a logs a failure
		time.Sleep(time.Minute)
		if n := a.NumMembers(); n != 1 {
			t.Errorf("%d members", n)
		}
		a.Shutdown()
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, line := range w.lines {
			if !known.MatchString(line) {
				t.Errorf("the log line %q does not match %s", line, known)
			}
		}
		all := strings.Join(w.lines, "")
		for _, want := range []string{
			"[DEBUG] memberlist: Stream connection from=",
			"[DEBUG] memberlist: Initiating push/pull sync with: ",
			"[DEBUG] memberlist: failed to join 127.0.0.1:999: ",
			"[WARN] memberlist: failed to resolve /nobody: ",
			"[DEBUG] memberlist: Failed UDP ping: b (timeout reached)",
			"[INFO] memberlist: Suspect b has failed, no acks received",
			"[WARN] memberlist: Marking b as failed, suspect timeout reached (0 peer confirmations)",
		} {
			if !strings.Contains(all, want) {
				t.Errorf("%q is missing in\n%s", want, all)
			}
		}
	})
}

// Dashboards refer to metrics by name.
func TestMetricsOfALife(t *testing.T) {
	s := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		a, b := Pair(t, func(_ int, c *memberlist.Config) {
			c.MetricLabels = []metrics.Label{s.Label}
			c.QueueCheckInterval = time.Second
		})
		time.Sleep(time.Minute)
		b.Shutdown()
		time.Sleep(time.Minute)
		a.Shutdown()
	})
	seen := make(map[string]int)
	for _, line := range s.Lines() {
		seen[strings.Join(strings.Fields(line)[:2], " ")]++
		var size float64
		if _, err := fmt.Sscanf(line, "gauge memberlist.size.local %g", &size); err == nil && (size < 100 || size > 1000) {
			t.Errorf("size.local is not the size of two node states in bytes: %s", line)
		}
	}
	for _, want := range []string{
		"counter memberlist.msg.alive", "counter memberlist.msg.suspect", "counter memberlist.msg.dead",
		"counter memberlist.tcp.accept", "counter memberlist.tcp.connect", "counter memberlist.tcp.sent", "counter memberlist.udp.sent",
		"counter memberlist.degraded.probe", "gauge memberlist.health.score", "gauge memberlist.node.instances", "gauge memberlist.size.local",
		"sample memberlist.probeNode", "sample memberlist.gossip", "sample memberlist.pushPullNode", "sample memberlist.queue.broadcasts",
	} {
		if seen[want] == 0 {
			t.Errorf("%s was never reported", want)
		}
	}
}
