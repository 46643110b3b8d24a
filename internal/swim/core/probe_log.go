package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node logs its probes and the pings that it receives, which is about one of each per
// ProbeInterval at any cluster size. A collector is a member that draws the latency map from these
// logs. It requests a log with a ping whose Want field is set.

// probeLog records this node's probes and the pings that it receives. It also rate-limits that
// recording, and the answers to members that request the log.
type probeLog struct {
	probelog.Log
	received   rate.Limiter
	lastPinger *member
	lastPing   time.Time // when lastPinger's ping was logged
	collectors [maxCollectors]collector
}

type collector struct {
	member  *member
	answers rate.Limiter
}

const (
	// receivedBurst is how many received pings are logged in a burst. After that, two are logged
	// per ProbeInterval, so that a flood of pings shortens the history by a third at most.
	receivedBurst = 16

	// An answer with the probe log is up to 14 times as long as its request, so answers are
	// limited. Only maxCollectors members are served at a time. Each gets answerBurst answers at
	// once, and then one a second.
	maxCollectors = 4
	answerBurst   = 4

	// ackOverhead is the length of an ack in a packet, without the bytes of Got.
	ackOverhead = 32
)

func (l *probeLog) start(p *swim.Params, now time.Time) {
	records := 0
	if p.ProbeInterval > 0 {
		records = 2 * int(min(p.ProbeHistory/p.ProbeInterval, probelog.MaxRecords))
	}
	l.Log = probelog.New(now, records)
}

// logProbe logs the result of a probe. The log stores rtt only if the result is probelog.First.
func (c *Core) logProbe(now time.Time, p *probe, result probelog.Result, rtt time.Duration) {
	c.countLoss(now, p, result)
	value := uint8(p.seq)
	if result == probelog.First {
		value = probelog.Code(rtt)
	} else if p.notSent {
		result = probelog.NotSent
	}
	c.fx.Probes = append(c.fx.Probes, probelog.Ended{Node: p.member.Name(), Result: result, RTT: rtt})
	c.log.Add(now, probelog.NewRecord(p.member.Name(), result, value, c.health.Score()))
}

// logPing logs a ping from m, unless it follows the last one so closely that it is a repeat.
func (c *Core) logPing(now time.Time, m *member, seq uint32) {
	l := &c.log
	half := c.p.ProbeInterval / 2
	if !l.On() {
		return
	}
	repeat := m == l.lastPinger && now.Sub(l.lastPing) < half
	if repeat || !l.received.Take(now, half, (receivedBurst-1)*half) {
		return
	}
	l.lastPinger, l.lastPing = m, now
	l.Add(now, probelog.NewRecord(m.Name(), probelog.Received, uint8(seq), c.health.Score()))
}

// handleLogRequest answers a ping that requests the probe log. Only a member gets the log, at its
// known address, and only if the ping came from its host. Any other sender gets an empty ack.
func (c *Core) handleLogRequest(now time.Time, from *swim.Endpoint, ping *wire.Ping) {
	var to swim.Endpoint
	c.verifyBySource(now, from, ping.SourceNode)
	m := c.replyTo(&to, from, ping.SourceAddr, ping.SourcePort, ping.SourceNode)
	ack := wire.Ack{SeqNo: ping.SeqNo}
	fromItsHost := !from.Addr.IsValid() || from.Addr.Addr() == to.Addr.Addr()
	isMember := m != nil && !m.Gone() && c.isVerified(now, m)
	if isMember && fromItsHost && c.log.mayCollect(now, m) {
		ack.Got = c.ReadLog(now, ping.Want, c.p.PacketRoom-ackOverhead)
		if ack.Got != nil && probelog.Kind(ping.Want[0]) == probelog.NoStream {
			c.trace(swim.TraceEvent{Kind: swim.TraceNoStream, Node: m.Name()})
		}
	}
	if ack.Got == nil {
		c.dropped(reason.LogRequest)
	}
	c.fx.Send(to, ack.Append(c.fx.Buf)).Checksum = m != nil && m.Record().ReadsChecksum()
}

// mayCollect reports whether the rate limit allows sending m the probe log now, and counts that
// answer. A new requester can take the slot of one that has been idle long enough to regain its
// whole burst.
func (l *probeLog) mayCollect(now time.Time, m *member) bool {
	const maxSaved = (answerBurst - 1) * time.Second
	all := l.collectors[:]
	i := slices.IndexFunc(all, func(k collector) bool { return k.member == m })
	if i < 0 {
		i = slices.IndexFunc(all, func(k collector) bool { return now.Sub(k.answers.Next()) >= maxSaved })
	}
	if i < 0 {
		return false
	}
	all[i].member = m
	return all[i].answers.Take(now, time.Second, maxSaved)
}

// ReadLog returns the answer to an encoded probelog.Request. It returns nil if the request is
// malformed, or the answer longer than room.
func (c *Core) ReadLog(now time.Time, want []byte, room int) []byte {
	r, err := probelog.DecodeRequest(want)
	if err != nil {
		return nil
	}
	a := c.log.Answer(now, r, room)
	a.Health = c.health.Score()
	switch p := &c.p; {
	case r.Kind == probelog.Row && c.table.Live() < room:
		a.Data = c.log.Row(now, r, c.hashes())
	case r.Kind == probelog.Settings:
		a.Data = fmt.Appendf(nil, "ProbeInterval %v\nProbeTimeout %v\nSuspicionMult %d\nPauseTolerance %v\nRestartTolerance %v\nGossipInterval %v\nRetransmitMult %d\nPushPullInterval %v\n",
			p.ProbeInterval, p.ProbeTimeout, p.SuspicionMult, p.PauseTolerance, p.RestartTolerance, p.GossipInterval, p.RetransmitMult, p.PushPullInterval)
		a.Data = fmt.Appendf(a.Data, "KeepLossyMembers %t\n", p.KeepLossy)
		a.Data = fmt.Appendf(a.Data, "%s %016x\n", probelog.ViewHash, c.ViewHash())
	}
	if got := a.Encode(); len(got) <= room {
		return got
	}
	return nil
}

// hashes returns the sorted hashes of the members that are alive or suspect.
func (c *Core) hashes() []uint32 {
	roster := make([]uint32, 0, c.table.Live())
	for _, m := range c.table.All() {
		if !m.Gone() {
			roster = append(roster, probelog.Hash(m.Name()))
		}
	}
	slices.Sort(roster)
	return roster
}

// ProbeLog returns the log. The caller must only read it.
func (c *Core) ProbeLog() *probelog.Log { return &c.log.Log }
