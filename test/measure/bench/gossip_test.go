package bench

import (
	"testing"
	"time"
)

// BenchmarkGossip builds and sends gossip packets while 1,000 updates are queued. One operation is
// a packet. It includes a third of the cost of a timer, which fires every millisecond.
func BenchmarkGossip(b *testing.B) {
	const queued, packets = 1_000, 600
	onOneProcessor(b)
	n := newTestNode(b, byDefault, func(c *Config) {
		c.GossipInterval = time.Millisecond
		c.RetransmitMult = 1 << 20 // the updates never leave the queue
	})
	n.fill(queued+1, nil)
	w := newStopwatch(b)
	for range b.N {
		n.expectSent(packets)
		w.start()
		n.awaitSent()
		w.stop()
	}
	w.report(b.N * packets)
}
