package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// pendingDial is a stream that the shell has been asked for.
type pendingDial struct {
	kind    swim.DialKind
	to      swim.Endpoint
	peek    bool
	began   time.Time
	handler dialHandler // never nil for a DialPing; a DialPushPull with one belongs to no round
}

// dialHandler waits for the end of a TCP ping or a push/pull.
type dialHandler interface {
	onDialed(c *Core, now time.Time, result dialResult)
}

// dialResult says how a dial has ended.
type dialResult uint8

const (
	dialFailed dialResult = iota
	dialOK
	dialRefused // see Core.Refused
	dialSkipped // see Core.NotDialed
)

// dials holds the streams that have not ended.
type dials map[swim.DialID]*pendingDial

func (c *Core) dial(now time.Time, d swim.Dial, h dialHandler) swim.DialID {
	d.ID = c.newDialID()
	c.dials[d.ID] = &pendingDial{kind: d.Kind, to: d.To, peek: d.Peek, began: now, handler: h}
	c.fx.Dials = append(c.fx.Dials, d)
	return d.ID
}

func (c *Core) newDialID() swim.DialID {
	c.lastDial++
	return c.lastDial
}

// Dialed handles the end of the stream that the core has asked for under this ID. It
// ignores unknown IDs.
func (c *Core) Dialed(now time.Time, id swim.DialID, ok bool) {
	result := dialFailed
	if ok {
		result = dialOK
	}
	c.endDial(now, id, result)
}

func (c *Core) endDial(now time.Time, id swim.DialID, result dialResult) {
	d, known := c.dials[id]
	if !known {
		return
	}
	delete(c.dials, id)
	ok := result == dialOK
	switch d.kind {
	case swim.DialPing:
		if ok {
			c.health.AnsweredOverStream(now)
			c.observeReception(now)
		}
		d.handler.onDialed(c, now, result)
	case swim.DialPushPull:
		if ok {
			c.reconcile.Stale.Synced(now)
		}
		if d.peek {
			return // not part of a round, because rounds must not wait for a non-member: see updateFromNonMember
		}
		if d.handler != nil {
			d.handler.onDialed(c, now, result)
			return
		}
		if c.reconcile.Closed() == 0 && c.p.PushPullInterval > 0 && !c.rounds[roundPushPull].Scheduled() {
			c.roundEnded(now)
		}
	case swim.DialHeal:
		if ok {
			c.traceFound(now, d.began, d.to)
			c.lostMemberReached(now, d.to)
		}
	case swim.DialSeed:
		c.heal.SeedTried(now, d.to.Host, ok)
		c.setHealTimer(now)
		if ok {
			c.traceFound(now, d.began, d.to)
		}
	}
}

// Refused takes the place of Dialed for a DialPing that the member's host has refused, because no process
// listens at the port.
func (c *Core) Refused(now time.Time, id swim.DialID) {
	c.endDial(now, id, dialRefused)
}

// NotDialed takes the place of Dialed for a DialPing that the shell has not tried, as with DisableTcpPingsForNode.
func (c *Core) NotDialed(now time.Time, id swim.DialID) {
	c.endDial(now, id, dialSkipped)
}
