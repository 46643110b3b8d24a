package broadcast

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestSlowReceiveHasABacklogThatShows(t *testing.T) {
	testkit.Slow(t)
	inCluster(t, 3, func(c *cluster) {
		slow := c.members[0]
		var received atomic.Int64
		slow.options.Receive = func(string, []byte) {
			received.Add(1)
			time.Sleep(100 * time.Millisecond)
		}
		before := runtime.NumGoroutine()
		sent := len(c.traffic(time.Minute, c.members[1:]...))
		stats, waiting := slow.Stats(), runtime.NumGoroutine()-before
		if stats.Backlog < sent/4 || waiting > 20 {
			c.t.Errorf("%d of %d messages are received; %+v; %d further goroutines", received.Load(), sent, stats, waiting)
		}
		time.Sleep(5 * time.Minute)
		if stats := slow.Stats(); int(received.Load()) != sent || stats.Backlog != 0 || stats.Missed != 0 {
			c.t.Errorf("in the end %d of %d messages are received; %+v", received.Load(), sent, stats)
		}
	})
}

func TestFullBacklogCausesMissed(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		m := c.members[0]
		m.receiving <- struct{}{}
		r := &record{sender: sender{name: "a"}, payload: make([]byte, 1000)}
		for range keepBytes / r.cost() {
			m.deliver([]*record{r})
		}
		c.expect(m, "", "")
		m.deliver([]*record{r})
		c.expect(m, "", "a")
		if got := m.Stats().Backlog; got != keepBytes/r.cost() {
			c.t.Errorf("%d messages wait", got)
		}
	})
}
