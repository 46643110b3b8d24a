package bench

import (
	"fmt"
	"testing"
)

// named is a broadcast that replaces older broadcasts with the same name.
type named struct {
	name string
	msg  []byte
}

func (n *named) Invalidates(other Broadcast) bool {
	o, ok := other.(*named)
	return ok && o.name == n.name
}
func (n *named) Name() string    { return n.name }
func (n *named) Message() []byte { return n.msg }
func (n *named) Finished()       {}

// namedBroadcasts returns n broadcasts of 20 to 119 bytes, the sizes of membership updates.
func namedBroadcasts(n int) []*named {
	bs := make([]*named, n)
	for i := range bs {
		bs[i] = &named{name: fmt.Sprint("node-", i), msg: make([]byte, 20+i*37%100)}
	}
	return bs
}

// BenchmarkQueue: messages are queued, replaced by newer messages with the same names, and sent
// until they leave the queue. One operation is one message.
func BenchmarkQueue(b *testing.B) {
	const size = 10_000
	onOneProcessor(b)
	bs := namedBroadcasts(size)
	q := TransmitLimitedQueue{NumNodes: func() int { return 50 }, RetransmitMult: 2}
	w := newStopwatch(b)
	w.start()
	for range b.N {
		for range 2 {
			for _, m := range bs {
				q.QueueBroadcast(m)
			}
		}
		sent := 0
		for q.NumQueued() > 0 {
			sent += len(q.GetBroadcasts(2, 1398))
		}
		if sent != 4*size {
			b.Fatalf("%d messages sent, expected %d", sent, 4*size)
		}
	}
	w.stop()
	w.report(b.N * size)
}
