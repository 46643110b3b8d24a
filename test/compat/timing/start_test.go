package timing

import (
	"flag"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

var starts = flag.Int("starts", 50, "how often TestQueueMadeAfterJoin starts a node")

// lateQueue makes its queue only after Join, as many programs do.
type lateQueue struct {
	memberlist.NopDelegate
	queue atomic.Pointer[memberlist.TransmitLimitedQueue]
	early atomic.Bool // GetBroadcasts was called without a queue
}

func (d *lateQueue) GetBroadcasts(overhead, limit int) [][]byte {
	q := d.queue.Load()
	if q == nil {
		d.early.Store(true)
	}
	return q.GetBroadcasts(overhead, limit)
}

// TestQueueMadeAfterJoin uses real sockets. It fails by a panic, or if a node cannot join.
func TestQueueMadeAfterJoin(t *testing.T) {
	create := func(name string, d memberlist.Delegate) *memberlist.Memberlist {
		c := memberlist.DefaultLANConfig()
		c.Name, c.BindAddr, c.BindPort, c.LogOutput, c.Delegate = name, "127.0.0.1", 0, io.Discard, d
		list, err := memberlist.Create(c)
		must(t, err)
		return list
	}
	early := 0
	for range *starts {
		var lists []*memberlist.Memberlist
		var seeds []string
		var d *lateQueue
		for i := range 4 {
			d = new(lateQueue)
			list := create(fmt.Sprint("member-", i), d)
			_, err := list.Join(seeds)
			must(t, err)
			time.Sleep(10 * time.Millisecond) // longer than gossip waits
			d.queue.Store(&memberlist.TransmitLimitedQueue{NumNodes: list.NumMembers, RetransmitMult: 3})
			lists, seeds = append(lists, list), append(seeds, list.LocalNode().Address())
		}
		if d.early.Load() {
			early++
		}
		for _, list := range lists {
			list.Shutdown()
		}
	}
	t.Logf("GetBroadcasts came before the queue in %d of %d starts with three seeds", early, *starts)
}
