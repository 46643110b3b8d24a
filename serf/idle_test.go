package serf

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/serf/internal/core"
	"github.com/swimguard/memberlist/serf/internal/message"
)

func TestEmptyQueuesAreNotPolled(t *testing.T) {
	sink := metertest.NewSink(t)
	rounds := func(d time.Duration) int {
		sink.Forget()
		pass(d)
		return strings.Count(strings.Join(sink.Lines(), "\n"), "memberlist.gossip ")
	}
	run(t, func(c cluster) {
		nodes := c.form(3, func(conf *Config) {
			conf.MetricLabels = []metrics.Label{sink.Label}
			conf.MemberlistConfig.ProbeInterval = time.Hour // no ping carries a message, or wakes the timer
		})
		pass(20 * time.Second)
		c.equal("rounds in a calm minute", rounds(time.Minute), 0)

		// Memberlist has not seen this event, and so only package serf can say that there is something to pass on.
		nodes[0].below().NotifyMsg((&message.Event{LTime: 7, Name: []byte("passed on")}).Encode())
		pass(time.Second)
		for _, n := range nodes {
			c.equal("the last event at "+n.name, n.events[len(n.events)-1], "user passed on")
			c.equal("the queues at "+n.name+" are empty", read(n.Serf, (*core.Core).Backlog).Empty, true)
		}
		pass(nodes[0].conf.MemberlistConfig.GossipInterval) // one more round finds the queues empty
		c.equal("rounds in the next minute", rounds(time.Minute), 0)

		lone := c.start("lone", func(conf *Config) { conf.MetricLabels = []metrics.Label{sink.Label} })
		c.must(lone.UserEvent("early", nil, false))
		pass(time.Second)
		c.equal("rounds of a lone node with an event", rounds(time.Minute), 0)
		c.join(lone, nodes[0])
		pass(5 * time.Second)
		c.equal("its events after a join", lone.Stats()["event_queue"], 0)
	})
}

func TestSnapshotIsWrittenSoonAfterALongCalm(t *testing.T) {
	run(t, func(c cluster) {
		n := c.start("a", withSnapshots(t))
		has := func(line string) bool {
			text, _ := os.ReadFile(n.conf.SnapshotPath)
			return strings.Contains(string(text), line)
		}
		pass(5 * time.Minute)
		for clock := 1; clock <= 2; clock++ { // the second event comes just after a write
			c.must(n.UserEvent("e", nil, false))
			pass(flushInterval)
			c.equal("the file has the time of the event", has(fmt.Sprintf("event-clock: %d\n", clock)), true)
		}
		pass(5 * time.Minute)
		c.join(c.start("b"), n)
		pass(flushInterval)
		c.equal("the file has the new member", has("alive: b "), true)

		pass(5 * time.Minute)
		c.must(os.Remove(n.conf.SnapshotPath))
		pass(lookInterval)
		c.equal("the deleted file is back", has("alive: b "), true)
	})
}

func TestCalmSnapshotIsSeldomLookedAt(t *testing.T) {
	run(t, func(c cluster) {
		log := logs.New(nil, nil, io.Discard)
		f, err := openFile(filepath.Join(t.TempDir(), "snapshot"), compactSize, false, log)
		c.must(err)
		var looks atomic.Int64
		stop := make(chan struct{})
		go keepFlushed(f, lookInterval, stop, log, meter.New(nil), func() message.Times { looks.Add(1); return message.Times{} })
		pass(2 * lookInterval)
		looks.Store(0)
		pass(10 * lookInterval)
		c.equal("looks", looks.Load(), 10)
		close(stop)
		pass(0)
	})
}
