package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
)

// flood keeps user events from being lost when they come faster than the gossip rounds can carry
// them. During a flood, each event is also put into all forwarding queues. Each of these leads to
// one fixed member, and memberlist empties it as fast as that member accepts packets. An event
// leaves the gossip queue only when most forwarding queues have sent it, so gossip still carries it
// if they stall.
type flood struct {
	// busyUntil is when gossip would finish sending the events so far. It is at most floodAfter
	// intervals from now.
	busyUntil     time.Time
	ends          time.Time // end of the flood: busyUntil as of its last event
	forwardQueues [transmit.ForwardQueues][]*broadcast
	bytes         [transmit.ForwardQueues]int
	ring          ring

	// onset holds the events since gossip began to fall behind. If a flood begins, they are
	// forwarded too, because an outage may have lost their gossip.
	onset []*broadcast

	// Gossip sends no events before the time roundsRest, which is postponed while the forwarding
	// queues keep up. Gossip would send the newest events first, and hashicorp/serf would then drop
	// the events that are more than its EventBuffer behind those.
	roundsRest time.Time

	// drainTimes simulates a queue that is emptied at the rate statedPackets: it holds the time at
	// which each recent event would leave. All members see all events, so this queue has about the
	// same length everywhere. SendEvent fails when it is nearly full, while the real queues are
	// still short.
	drainTimes []time.Time
}

const (
	// A flood begins when gossip is floodAfter GossipIntervals behind, and ends when gossip would
	// have caught up.
	floodAfter = 10

	// maxOnset bounds onset to less than the EventBuffer of hashicorp/serf, which would drop
	// earlier events as too old.
	maxOnset = DefaultBuffer * 3 / 4

	// Each packet of events that most forwarding queues have sent postpones roundsRest by half a
	// GossipInterval, up to restIntervals from now.
	restIntervals = 2

	// statedPackets is the documented event rate, in full packets per GossipInterval: 90 a second
	// by default. Forwarding queues are a third faster, so that they can catch up. UserEvent
	// returns ErrBacklog if all members together are nearly MaxQueueDepth events ahead of this
	// rate.
	statedPackets = 18

	// A packet has about packetOverhead bytes besides its messages, and each message has
	// messageOverhead more than its length.
	packetOverhead, messageOverhead = 64, 3
)

// queueEvent queues a user event for gossip, and during a flood also for forwarding. It starts a
// flood if gossip is too far behind.
func (c *Core) queueEvent(now time.Time, msg []byte) *broadcast {
	flood := &c.gossip.flood
	events := &c.gossip.events
	b := c.enqueue(events, msg)
	if c.nobodyListens() {
		return b
	}
	cost := c.packetShare(msg)
	most := floodAfter * c.p.GossipInterval
	if n := flood.waiting(now); n == 0 {
		flood.drainTimes = append(flood.drainTimes, now.Add(cost/statedPackets))
	} else if n < c.queueDepth() {
		flood.drainTimes = append(flood.drainTimes, flood.drainTimes[n-1].Add(cost/statedPackets))
	}
	flood.forgetOnset(now)
	flood.busyUntil = extend(flood.busyUntil, now, cost*time.Duration(c.transmitLimit(events))/time.Duration(c.p.GossipNodes), most)
	switch {
	case now.Before(flood.ends):
		flood.ends = flood.busyUntil
		c.addToForwardQueues(b)
	case flood.busyUntil.Sub(now) == most:
		flood.ends = flood.busyUntil
		flood.roundsRest = now.Add(restIntervals * c.p.GossipInterval)
		queued := slices.SortedFunc(slices.Values(events.All()), func(a, b *broadcast) int { return cmp.Compare(a.ID(), b.ID()) })
		for _, b := range append(flood.onset, queued...) {
			c.addToForwardQueues(b)
		}
		flood.onset = nil
	default:
		flood.onset = append(flood.onset[max(0, len(flood.onset)+1-maxOnset):], b)
		// Keep forwarding while the ring's packets go unacknowledged. A node that is cut off sees
		// few events although the flood may continue, and its gossip would reach nobody.
		if sent, ok := flood.ring.oldest(); ok && now.Sub(sent) > c.p.GossipInterval && now.Sub(flood.ends) < sweepInterval {
			c.addToForwardQueues(b)
		}
	}
	return b
}

// forgetOnset empties onset if gossip has caught up.
func (f *flood) forgetOnset(now time.Time) {
	if !f.busyUntil.After(now) {
		f.onset = nil
	}
}

// packetShare returns the time that msg takes if one full packet is sent in each GossipInterval.
func (c *Core) packetShare(msg []byte) time.Duration {
	room := max(1, c.p.PacketSize-packetOverhead)
	size := len(msg) + messageOverhead
	return c.p.GossipInterval * time.Duration(max(1, size/room)) / time.Duration(max(1, room/size))
}

// extend adds d to the later of until and now. The result is at most limit from now.
func extend(until, now time.Time, d, limit time.Duration) time.Time {
	return now.Add(min(max(0, until.Sub(now))+d, limit))
}

// waiting returns the length of the simulated queue in drainTimes.
func (f *flood) waiting(now time.Time) int {
	for len(f.drainTimes) > 0 && !f.drainTimes[0].After(now) {
		f.drainTimes = f.drainTimes[1:]
	}
	return len(f.drainTimes)
}

// addToForwardQueues puts b into each forwarding queue. A full queue drops its oldest event.
func (c *Core) addToForwardQueues(b *broadcast) {
	f := &c.gossip.flood
	if b.Value.inForwardQueues {
		return
	}
	b.Value.inForwardQueues = true
	c.fx.Gossip = c.fx.Gossip || f.bytes == [transmit.ForwardQueues]int{}
	for i := range f.forwardQueues {
		depth := c.queueDepth()
		if i == transmit.Ring && f.ring.used {
			depth *= ringFactor
		}
		c.trimForwardQueue(i, depth-1)
		f.forwardQueues[i] = append(f.forwardQueues[i], b)
		f.bytes[i] += len(b.Value.msg) + messageOverhead
	}
}

// trimForwardQueue drops the oldest events of a forwarding queue, until at most keep are left.
func (c *Core) trimForwardQueue(forwardQueue, keep int) {
	for f := &c.gossip.flood; len(f.forwardQueues[forwardQueue]) > max(0, keep); {
		if b := f.pop(forwardQueue); forwardQueue == transmit.Ring && f.ring.used {
			c.Drop(QueueFull, "a user event that the next member has not confirmed")
		} else if b.Value.carried > transmit.ForwardQueues/2 { // otherwise gossip still sends b
			c.Drop(QueueFull, "a user event for a member that takes them too slowly")
		}
	}
}

// clearStalledForwardQueues drops the events that still wait for forwarding long after a flood, so
// that the node can become idle.
func (c *Core) clearStalledForwardQueues(now time.Time) {
	if f := &c.gossip.flood; now.Sub(f.ends) >= sweepInterval {
		f.takeBack(len(f.ring.packets))
		for i := range transmit.ForwardQueues {
			c.trimForwardQueue(i, 0)
		}
	}
}

func (f *flood) pop(forwardQueue int) *broadcast {
	b := f.forwardQueues[forwardQueue][0]
	f.forwardQueues[forwardQueue] = f.forwardQueues[forwardQueue][1:]
	if len(f.forwardQueues[forwardQueue]) == 0 {
		f.forwardQueues[forwardQueue] = nil
	}
	f.bytes[forwardQueue] -= len(b.Value.msg) + messageOverhead
	return b
}

// TakeForwarded returns the oldest events of one forwarding queue, for a packet with room bytes.
// seq is the sequence number of the packet's ping. Events that gossip has sent often enough
// meanwhile are skipped, except in the ring, because gossip may have reached nobody.
func (c *Core) TakeForwarded(now time.Time, forwardQueue int, seq uint32, overhead, room int) (msgs [][]byte) {
	f := &c.gossip.flood
	q := &c.gossip.events
	packet := ringPacket{seq: seq, sent: now}
	for limit := c.transmitLimit(q); len(f.forwardQueues[forwardQueue]) > 0 && (msgs == nil || len(f.forwardQueues[forwardQueue][0].Value.msg)+overhead <= room); {
		b := f.pop(forwardQueue)
		if forwardQueue == transmit.Ring {
			packet.events = append(packet.events, b)
		} else if b.Transmits() >= limit {
			continue
		}
		msgs = append(msgs, b.Value.msg)
		room -= len(b.Value.msg) + overhead
		b.Value.carried++
		if b.Value.carried > transmit.ForwardQueues/2 && q.Remove(b) {
			c.retire(q, b, true)
			f.roundsRest = extend(f.roundsRest, now, c.packetShare(b.Value.msg)/2, restIntervals*c.p.GossipInterval)
		}
	}
	if forwardQueue == transmit.Ring {
		f.sentInRing(packet)
	}
	slices.Reverse(msgs) // memberlist delivers the last message of a packet first
	return msgs
}
