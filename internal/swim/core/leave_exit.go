package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// A member of hashicorp/memberlist never confirms its leave message, and its process usually ends at once. Requests to it
// would fail for the whole wait of a leave check. So this node checks whether the process has ended, with pauses that double:
//
//	dead b, from b     6 ms                          12 ms
//	├── ping ──────────┼── no ack: ping and stream ──┤ no ack, and the port has refused: b has left
//
// Silence alone shortens nothing, because b may be paused. Nor does a refusal alone, because a firewall may reject streams.

// exitCheck is the part of a leave check that looks for the end of the member's process. It is zero if there is no check.
type exitCheck struct {
	began    time.Time
	until    time.Time // when the leave check asks for the last time
	answered bool      // since the last ping
	refused  bool
}

// mayRunOriginal reports whether m announces nothing that hashicorp/memberlist lacks.
func mayRunOriginal(m *member) bool { return m.Record().Flags == 0 }

// startExitCheck begins the check, if it suits the member. The timer of f must be set.
// All members ask at the same moment, so the cluster must be small: see leaveDirect.
func (f *leaveCheck) startExitCheck(c *Core, now time.Time) {
	m := f.member
	if !mayRunOriginal(m) || f.listed || c.table.Live() > leaveDirect || !c.heard(now, m) {
		return
	}
	rtt := c.roundTripOf(m)
	first := now.Add(max(c.ackTimeout(m)/16, 2*rtt.Average(), rtt.Timeout()))
	if rtt.Mean == 0 || !first.Before(f.timer.At()) || !c.p.PingsOverStream(&m.Record().Node) {
		return
	}
	if f.seq == 0 {
		f.ask(c)
	}
	f.exit = exitCheck{began: now, until: f.timer.At()}
	c.timers.Set(now, &f.timer, first)
}

// checkExit believes the leave message, or asks again. All pings have one number, so that a late ack counts.
func (f *leaveCheck) checkExit(c *Core, now time.Time) {
	m, e := f.member, &f.exit
	switch {
	case e.answered && f.stream != 0: // the member is slow, so its silence proves nothing
		c.timers.Set(now, &f.timer, e.until)
		return
	case e.refused:
		c.believeLeave(now, m)
		return
	case !e.answered && f.stream == 0:
		f.stream = c.dial(now, swim.Dial{Kind: swim.DialPing, To: m.Endpoint(), Seq: f.seq, Deadline: e.until}, f)
	}
	e.answered = false
	c.sendWithPing(m, appendDead(c.fx.Buf, m, m.Name()), f.seq)
	c.timers.Set(now, &f.timer, now.Add(min(now.Sub(e.began), e.until.Sub(now))))
}
