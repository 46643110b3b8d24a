package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
)

// flood is the way of user events when they come faster than rounds of gossip carry them. Each event then also waits
// in every lane, which memberlist empties as fast as its member takes them. When most lanes have carried an event,
// it leaves the queue of the rounds. So the rounds remain the way for events if the lanes stand still.
type flood struct {
	busyUntil     time.Time // until when the rounds would be busy with the events so far, floodAfter intervals from now at most
	ends          time.Time // paid, as it was at the last event of a flood
	forwardQueues [transmit.ForwardQueues][]*broadcast
	bytes         [transmit.ForwardQueues]int
	ring          ring

	// The last events before a flood, since the rounds have fallen behind. The rounds may have sent them into an outage.
	onset []*broadcast

	// While the lanes are fast, rounds carry no events. They would send the newest first, and then a member of
	// hashicorp/serf would drop all that are more than its EventBuffer older.
	roundsRest time.Time

	// When each of the last events would leave a queue that is emptied at the stated rate. All members see all events, so
	// this queue is about as long everywhere. It tells senders to stop while the real queues are still short.
	drainTimes []time.Time
}

const (
	// A flood begins when the rounds are floodAfter intervals behind, and ends when they would have caught up.
	floodAfter = 10

	// maxOnset leaves room in the EventBuffer of a member of hashicorp/serf, which would take older events for too old.
	maxOnset = DefaultBuffer * 3 / 4

	// Each packet of events that most lanes have carried lets the rounds rest for half an interval, up to restIntervals from now.
	restIntervals = 2

	// statedPackets is the stated rate, in full packets of events in each GossipInterval: 90 a second by default.
	// Lanes are a third faster, so that they can catch up.
	// UserEvent returns ErrBacklog if all members together are nearly MaxQueueDepth events beyond
	// this rate.
	statedPackets = 18

	// A packet has about packetOverhead bytes besides its messages, and each message has messageOverhead more than its length.
	packetOverhead, messageOverhead = 64, 3
)

// queueEvent passes on a user event.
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
		// A node that is cut off sees few events, but the flood may go on, and the rounds would reach nobody.
		if sent, ok := flood.ring.oldest(); ok && now.Sub(sent) > c.p.GossipInterval && now.Sub(flood.ends) < sweepInterval {
			c.addToForwardQueues(b)
		}
	}
	return b
}

// forgetOnset empties onset if the rounds have caught up.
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

// extend returns the time that is d after until or now, whichever is later, but at most limit from now.
func extend(until, now time.Time, d, limit time.Duration) time.Time {
	return now.Add(min(max(0, until.Sub(now))+d, limit))
}

// waiting returns the length of the queue that is emptied at the stated rate.
func (f *flood) waiting(now time.Time) int {
	for len(f.drainTimes) > 0 && !f.drainTimes[0].After(now) {
		f.drainTimes = f.drainTimes[1:]
	}
	return len(f.drainTimes)
}

// addToForwardQueues puts b into each lane. A full lane drops its oldest event.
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

// trimForwardQueue drops the oldest events of a lane, until at most keep are left.
func (c *Core) trimForwardQueue(forwardQueue, keep int) {
	for f := &c.gossip.flood; len(f.forwardQueues[forwardQueue]) > max(0, keep); {
		if b := f.pop(forwardQueue); forwardQueue == transmit.Ring && f.ring.used {
			c.Drop(QueueFull, "a user event that the next member has not confirmed")
		} else if b.Value.carried > transmit.ForwardQueues/2 { // otherwise the rounds answer for it
			c.Drop(QueueFull, "a user event for a member that takes them too slowly")
		}
	}
}

// clearStalledForwardQueues empties the lanes in which events still wait long after the flood, so that the node can rest.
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

// TakeForwarded is Broadcasts for one lane. seq is the number of the packet's ping. Only the ring
// takes the events that the rounds have sent often enough meanwhile, because the rounds may have reached nobody.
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
