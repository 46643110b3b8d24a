package core

import (
	"bytes"
	"math/rand/v2"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/serf/internal/message"
)

// A query travels by gossip, but each reply is a single packet, which may be lost. So this node
// sends reminders to the members whose reply is missing, and they send it again:
//
//	query  early   reminders                         deadline
//	├─┬┬┬┬┬┬┬┼────────┼────────┼────────┼────────────────┤
//
// Early reminders begin when half of the members have answered and the answers have stopped. If two
// early reminders bring no answer, the remaining members are slow or silent on purpose. These two
// then replace the second and third regular reminder.
//
// A reminder is a query with another ID that matches no member and is not gossiped. So members that
// do not know FlagReminder ignore it, and a member that has restarted does not run the query twice.
const (
	reminders   = 4
	reminderBit = 1 << 31 // is set in the ID of a reminder; queries have IDs of 31 bits

	// reminderIntervals is the longest wait before a missing reply is asked for again, in
	// GossipIntervals.
	reminderIntervals = 5

	// Before the first regular reminder, this node checks earlyChecks times whether an early one is
	// due.
	earlyChecks = 10

	// maxReminded bounds the packets of one round of reminders.
	maxReminded = 256

	// MaxUnexpected is how many nodes may reply to a query besides the expected ones.
	MaxUnexpected = 256
)

// QueryID identifies a query.
type QueryID struct {
	LTime uint64
	ID    uint32
}

// Reply is an ack or an answer.
type Reply struct {
	Query     QueryID
	From      string
	Ack       bool
	Payload   []byte
	Duplicate bool // the member has sent this reply before
}

// openQuery is a query of this node that still collects replies.
type openQuery struct {
	id                      QueryID
	deadline                time.Time
	interval                time.Duration
	nextCheck               int // time of the next onTimer, in tenths of interval
	early                   int // rounds of reminders sent before the first regular one
	answers, answersAtCheck int
	lossy                   bool // an answer has followed an early reminder
	expected                []string
	wantsAck                bool
	acked                   map[string]bool
	answered                map[string]bool // false while a node's answer is missing
	timer                   deadline.Item[timerHandler]
}

// SendQuery sends a query to all members, this node included, and sets its LTime and ID. expected
// lists the members that match its filters. ok is false if gossip is too far behind.
func (c *Core) SendQuery(now time.Time, q message.Query, expected []string) (id QueryID, ok bool) {
	if c.congested(&c.gossip.queries) {
		return id, false
	}
	q.LTime = c.queries.clock.tick()
	q.ID = c.rng.Uint32N(reminderBit)
	a := &openQuery{
		id: QueryID{q.LTime, q.ID}, deadline: now.Add(q.Timeout), interval: min(q.Timeout/(reminders+1), reminderIntervals*c.p.GossipInterval),
		nextCheck: 1, expected: expected, wantsAck: q.Flags&message.FlagAck != 0, acked: map[string]bool{}, answered: map[string]bool{},
	}
	for _, name := range expected {
		a.answered[name] = false
	}
	c.open[a.id], a.timer.Value = a, a
	c.timers.Set(now, &a.timer, now.Add(a.interval/earlyChecks))
	msg := q.Encode()
	c.handleQuery(now, msg, 0)
	if q.Flags&message.FlagNoBroadcast == 0 {
		c.awaitReturn(now, &c.gossip.queries, msg, a.deadline)
	}
	c.fx.Gossip = true
	return a.id, true
}

// EndQuery stops collecting replies.
func (c *Core) EndQuery(id QueryID) {
	if a := c.open[id]; a != nil {
		delete(c.open, id)
		c.timers.Remove(&a.timer)
		c.fx.Ended = append(c.fx.Ended, id)
	}
}

func (a *openQuery) onTimer(c *Core, now time.Time) {
	if !now.Before(a.deadline) {
		c.EndQuery(a.id)
		return
	}
	stopped := a.answers == a.answersAtCheck
	step := 1
	reminderHelped := a.early > 0 && !stopped
	a.answersAtCheck = a.answers
	a.lossy = a.lossy || reminderHelped
	remindersFailed := a.early >= 2 && !a.lossy
	switch {
	case a.nextCheck >= earlyChecks:
		c.remind(now, a)
		step = earlyChecks
		if remindersFailed {
			step *= reminders - 1
		}
	case remindersFailed, a.answers >= len(a.expected) && !a.wantsAck:
		step = earlyChecks - a.nextCheck
	case 2*a.answers >= len(a.expected) && (stopped || a.early > 0):
		c.remind(now, a)
		a.early++
	}
	next := now.Add(a.interval * time.Duration(step) / earlyChecks)
	a.nextCheck += step
	if a.nextCheck > reminders*earlyChecks || next.After(a.deadline) {
		next = a.deadline
	}
	c.timers.Set(now, &a.timer, next)
}

func (c *Core) remind(now time.Time, a *openQuery) {
	var silent []*Node
	for _, name := range a.expected {
		replied := a.answered[name] && (a.acked[name] || !a.wantsAck)
		if replied || name == c.p.Name {
			continue
		}
		if m, _ := c.Member(name); m.Live() {
			silent = append(silent, m.Node)
			continue
		}
		if n := c.running[name]; n != nil {
			silent = append(silent, n)
		}
	}
	for _, n := range pick(c.rng, silent, maxReminded) {
		if !allowsPacket(&c.reminded, now) {
			return
		}
		c.fx.Packets = append(c.fx.Packets, Packet{n, message.EncodeReminder(a.id.LTime, a.id.ID|reminderBit, !a.acked[n.Name])})
	}
}

// pick moves up to n random elements to the front of list, and returns them.
func pick[T any](rng *rand.Rand, list []T, n int) []T {
	n = min(n, len(list))
	for i := range n {
		j := i + rng.IntN(len(list)-i)
		list[i], list[j] = list[j], list[i]
	}
	return list[:n]
}

func (c *Core) handleResponse(b []byte) error {
	var r message.Response
	if err := r.Decode(b); err != nil {
		return err
	}
	a := c.open[QueryID{r.LTime, r.ID}]
	if a == nil {
		return nil // the query is over
	}
	if _, known := a.answered[r.From]; !known {
		if len(a.answered) >= len(a.expected)+MaxUnexpected {
			c.Drop(TooManyNames, "a reply of "+r.From)
			return nil
		}
		a.answered[r.From] = false
	}
	got := a.answered
	ack := r.Flags&message.FlagAck != 0
	if ack {
		got = a.acked
	} else if !got[r.From] {
		a.answers++
	}
	c.fx.Replies = append(c.fx.Replies, Reply{a.id, r.From, ack, bytes.Clone(r.Payload), got[r.From]})
	got[r.From] = true
	return nil
}
