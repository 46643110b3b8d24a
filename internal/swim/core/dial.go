package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// pendingDial is a stream that the shell has been asked for.
type pendingDial struct {
	kind  swim.DialKind
	to    swim.Endpoint
	peek  bool
	began time.Time
	asker any // for DialPing: the lossStream, *probe, *lastLook, *deathCheck, *alarm or *departure that needs the answer; for DialPushPull: a suspectSync, a listRepair or nil
}

// dials holds the streams that have not ended.
type dials map[swim.DialID]*pendingDial

func (c *Core) dial(now time.Time, d swim.Dial, asker any) swim.DialID {
	d.ID = c.newDialID()
	c.dials[d.ID] = &pendingDial{kind: d.Kind, to: d.To, peek: d.Peek, began: now, asker: asker}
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
	d, known := c.dials[id]
	if !known {
		return
	}
	delete(c.dials, id)
	switch d.kind {
	case swim.DialPing:
		c.streamPinged(now, d.asker, ok)
	case swim.DialPushPull:
		if ok {
			c.reconcile.Stale.Synced(now)
		}
		if d.peek || d.asker == (listRepair{}) {
			return // not part of a round, because rounds must not wait for a non-member: see updateFromNonMember
		}
		if s, withSuspect := d.asker.(suspectSync); withSuspect {
			c.syncedWithSuspect(now, s, ok)
			return // nor must they wait for a suspect, which may be a liar
		}
		if c.reconcile.Closed() == 0 && c.p.PushPullInterval > 0 && !c.rounds[roundPushPull].Scheduled() {
			c.roundEnded(now)
		}
	case swim.DialHeal:
		if ok {
			c.sayFound(now, d.began, d.to)
			c.lostMemberReached(now, d.to)
		}
	case swim.DialSeed:
		c.heal.SeedTried(now, d.to.Host, ok)
		c.setHealTimer(now)
		if ok {
			c.sayFound(now, d.began, d.to)
		}
	}
}

// streamPinged handles the end of a ping over a stream. For asker see pendingDial.
func (c *Core) streamPinged(now time.Time, asker any, ok bool) {
	if ok {
		c.health.AnsweredOverStream(now)
		c.noteReception(now)
	}
	switch what := asker.(type) {
	case lossStream:
		c.loss.Dialed(now, uint32(what), ok)
	case *probe:
		what.streamAnswered = ok
		if !ok {
			c.note(now, what.member, swim.Evidence{Kind: swim.EvidenceStreamFailed})
		}
	case *lastLook:
		if ok {
			c.postpone(now, what)
		}
	case *deathCheck:
		if ok {
			what.answered(c, now)
		}
	case *alarm:
		if ok {
			c.alarmAnswered(now, what)
		}
		// The stream was answered and the packet was not, so a firewall may reject this node. The
		// wire counts twice, because a member that looks around can be the second witness.
		if ok && what.broken && what.refusals == 0 {
			c.countBrokenWire(now, what.member)
		}
	}
}

// Refused takes the place of Dialed for a DialPing that the member's host has refused, because no process
// listens at the port.
func (c *Core) Refused(now time.Time, id swim.DialID) {
	d := c.dials[id]
	if d == nil {
		return
	}
	c.Dialed(now, id, false)
	switch what := d.asker.(type) {
	case lossStream:
		c.loss.Refused(uint32(what))
	case *lastLook:
		sp := detailsOf(what.member).suspicion
		sp.refused = true
		c.shortenLastLook(now, sp)
	case *alarm:
		c.alarmRefused(now, what)
	case *deathCheck:
		what.refused = true
	case *departure:
		what.exit.refused = true
	}
}

// NotDialed takes the place of Dialed for a DialPing that the shell has not tried, as with DisableTcpPingsForNode.
func (c *Core) NotDialed(now time.Time, id swim.DialID) {
	d := c.dials[id]
	if d == nil {
		return
	}
	c.Dialed(now, id, false)
	if seq, ok := d.asker.(lossStream); ok {
		c.loss.NotDialed(now, uint32(seq))
	}
}
