package broadcast

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// These tests cover "Backpressure for broadcasts" in docs/protocol.md.

// offerLoad lets the members try to send 1,000 bytes in each millisecond, and returns how many messages they have sent.
func (c *cluster) offerLoad(d time.Duration, senders ...*member) (sent int) {
	for i := range int(d / time.Millisecond) {
		if senders[i%len(senders)].Send(make([]byte, 1000)) == nil {
			sent++
		}
		time.Sleep(time.Millisecond)
	}
	return sent
}

func TestRateIsQuickWhileThePeersKeepUp(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	inCluster(t, 4, func(c *cluster) {
		if sent := c.offerLoad(3*time.Second, c.members...); sent != 3000 {
			c.t.Errorf("%d of 3,000 messages were accepted", sent)
		}
	})
}

func TestRateFollowsTheFullestPeer(t *testing.T) {
	for name, row := range map[string]struct {
		above uint64 // how many bytes more than this node the first peer has queued
		want  sendRate
	}{
		"a window": {above: window, want: quickRate},
		"more":     {above: window + 1, want: normalRate},
	} {
		c, now := coreThatSent()
		c.sendDigests(now)
		for _, p := range c.peers[1:] {
			c.handleAck(now, fullAck(c, p))
		}
		ack := fullAck(c, c.peers[0])
		ack.queued = uint64(c.outbox.waiting.all) + row.above
		c.handleAck(now, ack)
		c.setRate(now)
		if c.outbox.rate != row.want {
			t.Errorf("%s: a pause of %v, want %v", name, c.outbox.rate.interval(), row.want.interval())
		}
	}
}

func TestQuickRateNeedsARecentAckOfEachPeer(t *testing.T) {
	c, now := coreThatSent()
	isQuick := func(at time.Time) bool {
		c.setRate(at)
		return c.outbox.rate == quickRate
	}
	c.sendDigests(now)
	for _, p := range c.peers {
		if isQuick(now) {
			t.Errorf("the rate is quick before the ack of %s", p.node.Name)
		}
		c.handleAck(now.Add(quickFor/2), fullAck(c, p))
	}
	if !isQuick(now.Add(quickFor-1)) || isQuick(now.Add(quickFor)) {
		t.Error("the quick rate does not end quickFor after the digests were sent")
	}
}

func TestProcessThatWakesLateKeepsTheNormalRate(t *testing.T) {
	for every, want := range map[time.Duration]uint64{
		4 * time.Millisecond:   200,
		100 * time.Millisecond: 200,
		time.Second:            20, // a longer burst could overflow the peers
	} {
		c, now := coreThatSent()
		for c.send(now, make([]byte, 900)) {
		}
		c.step(now)
		before := c.outbox.taken()
		for passed := every; passed <= time.Second; passed += every {
			c.step(now.Add(passed))
		}
		if got := c.outbox.taken() - before; got != want {
			t.Errorf("with a step every %v, %d packets have left in a second, want %d", every, got, want)
		}
	}
}

func TestBusyCPUCausesNoLongBurstAtTheQuickRate(t *testing.T) {
	for late, most := range map[time.Duration]uint64{5 * time.Millisecond: 5, 20 * time.Millisecond: 8, 90 * time.Millisecond: 22} {
		c, now := coreThatSent()
		for c.send(now, make([]byte, 900)) {
		}
		c.step(now)
		o := &c.outbox
		o.rate = quickRate
		before := o.taken()
		now = now.Add(late)
		for due, _ := o.due(c.room); !due.After(now); due, _ = o.due(c.room) {
			o.take(now, c.room)
		}
		least := uint64(late / normalInterval)
		if got := o.taken() - before; got < least || got > most {
			t.Errorf("%d packets leave at once after %v, want %d to %d", got, late, least, most)
		}
	}
}

// The links carry the normal rate, and not the quick one.
func TestSlowLinksLoseNothing(t *testing.T) {
	testkit.Long(t)
	for _, bandwidth := range []int{300_000, 500_000, 750_000} {
		inCluster(t, 4, func(c *cluster) {
			c.SetFaults(memberlisttest.Faults{Latency: link.Latency, Bandwidth: bandwidth})
			sent := c.offerLoad(20*time.Second, c.members...)
			time.Sleep(time.Minute)
			for _, m := range c.members {
				s := m.Stats()
				if int(s.Sent+s.Received) != sent || s.Missed > 0 || m.Memberlist().NumMembers() != 4 {
					c.t.Errorf("%d bytes a second: %s has %+v of %d messages", bandwidth, m.name(), s, sent)
				}
			}
		})
	}
}
