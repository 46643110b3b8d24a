package serf

import (
	"strings"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics"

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
			c.equal("the queues at "+n.name+" are empty", read(n.Serf, (*core.Core).UnsentBytes) < 0, true)
		}
		c.equal("rounds in the next minute", rounds(time.Minute), 0)
	})
}
