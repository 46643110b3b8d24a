package nodetest

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// This test covers the forwarding of broadcasts under "Short outages" in docs/protocol.md.

// forwarder queues each message of one byte when it first gets it.
type forwarder struct {
	memberlist.NopDelegate
	queue memberlist.TransmitLimitedQueue
	seen  [256]atomic.Bool
}

func (d *forwarder) NotifyMsg(msg []byte) {
	seen := d.seen[msg[0]].Swap(true)
	if !seen {
		d.queue.QueueBroadcast(Unique(string(msg)))
	}
}

func (d *forwarder) GetBroadcasts(overhead, limit int) [][]byte {
	return d.queue.GetBroadcasts(overhead, limit)
}

// The outage begins with the broadcast, so only the last transmissions can reach the member. If
// they are used up sooner, it misses every broadcast.
func TestBroadcastsOutlastAReceiversOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members, messages = 12, 30
		network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})
		t.Cleanup(network.Close)
		var users [members]forwarder
		nodes := Group(t, new(memberlist.MockNetwork), members, func(i int, c *memberlist.Config) {
			users[i].queue.NumNodes, users[i].queue.RetransmitMult = NumNodes(members), c.RetransmitMult
			c.Transport, c.Delegate = network.Transport(c.Name), &users[i]
			time.Sleep(c.ProbeInterval / members) // so that the members do not tick together
		})
		time.Sleep(20 * time.Second)
		missed := 0
		for i := range messages {
			sender, receiver := i%members, (i+1)%members
			network.Partition([]string{nodes[receiver].LocalNode().Name})
			users[sender].NotifyMsg([]byte{byte(i)})
			nodes[sender].GossipSoon()
			time.Sleep(500 * time.Millisecond)
			network.Heal()
			time.Sleep(2 * time.Second)
			if !users[receiver].seen[i].Load() {
				missed++
			}
		}
		t.Logf("%d of %d broadcasts were missed", missed, messages)
		if missed > messages*2/3 {
			t.Error("more than two thirds were missed")
		}
	})
}
