package swim

import (
	"math"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
)

// Some members are hidden from users: events and the list of members leave them out. The
// protocol treats a hidden member like any other: it is probed and gets gossip. There are
// two reasons to hide a member:
//
//	held         the member failed several times within minutes. After its return it is
//	             hidden until it has stayed for some time, which grows with each failure.
//	newcomer     Config.ConfirmNewcomers is set, and the member has not answered a ping
//	             of this node yet.
//
//	shown      ■■■■■■     ■■■■■■     ■■■■■■                            ■■■■■■
//	alive      ■■■■■■     ■■■■■■     ■■■■■■     ▒▒▒▒▒▒     ▒▒▒▒▒▒▒▒▒▒▒▒▒■■■■■
//	deaths         1          2          3          4
//	returns              at once    at once    held 30 s   held 60 s, stays
//
// Each death adds one point to the member's penalty. The penalty halves every
// flapHalfLife. A member with a penalty of at most flapLimit is shown at once.
const (
	flapHalfLife = 5 * time.Minute
	flapLimit    = 2.2 // two deaths, and what is left of older ones

	// A crash with a refused stream adds less than a point, because it is no mistake of the
	// failure detector. So a member is held after its seventh crash at the earliest. Crashes do not
	// raise the penalty above firstHoldPenalty, because an operator waits for the repaired member.
	crashPenalty     = 1.0 / 3
	firstHoldPenalty = 3 // the penalty for which a member is held for FlapHold

	// The first hold lasts Config.FlapHold. Each further death doubles it, up to
	// flapHoldMax times FlapHold.
	flapHoldMax = 20

	// If many members die together, the reason is the network or this node, and their
	// deaths are not counted. That applies to more than two, and more than one in flapShare
	// members, within flapTogether. If this node loses half of the members or more, even
	// the first of these deaths does not count: see lostHalf.
	flapTogether = 30 * time.Second
	flapShare    = 8

	// maxFlaps is how many names can have a penalty. Each takes about 150 bytes. A penalty
	// outlives the member's entry in the table.
	maxFlaps = 1024
)

// flap is the penalty of a name.
type flap struct {
	name    string
	penalty float64            // at the time of the last death that counts
	before  float64            // what penalty was just before that death
	at      time.Time          // of that death
	quick   uint32             // the incarnation of that death if only wires have caused the verdict; otherwise 0
	timer   deadline.Item[any] // scheduled while the member is held
}

// deathBurst counts the members that have died since a moment, each once.
type deathBurst struct {
	since  time.Time
	deaths int
	half   bool // half of the members were dead at the last death
}

// penaltyAt returns what is left of the penalty.
func (f *flap) penaltyAt(now time.Time) float64 {
	return f.penalty * math.Exp2(-now.Sub(f.at).Seconds()/flapHalfLife.Seconds())
}

// lostHalf reports whether half of the members or more are dead at the same time, or soon
// will be because this node receives nothing. Then the network has failed between this
// node and them, and it is more likely that this node was cut off than that all of them
// flap. In a cluster of two it is always so.
func (c *Core) lostHalf() bool {
	dead := c.table.counts[Dead]
	return 2*dead >= c.table.live()+dead || c.hearing.deaf()
}

// excuse takes back the penalty for the last death of every member that is dead now.
func (c *Core) excuse() {
	for _, f := range c.flaps {
		if m := c.table.named(f.name); m != nil && m.node.State == Dead {
			f.penalty = f.before
		}
	}
}

// countDeath raises the penalty of a member that has just died.
func (c *Core) countDeath(now time.Time, name string, crashed bool) {
	if !c.p.has(mechDamping) || c.p.FlapHold == 0 {
		c.forgive(name)
		return
	}
	f := c.flaps[name]
	if f != nil {
		c.timers.Remove(&f.timer) // a dead member is not shown
	}
	before := c.burst.half
	if c.burst.half = c.lostHalf(); c.burst.half {
		if !before {
			c.excuse()
		}
		return
	}
	if now.Sub(c.burst.since) >= flapTogether {
		c.burst = deathBurst{since: now}
	}
	if f == nil || f.at.Before(c.burst.since) {
		c.burst.deaths++
	}
	if c.burst.deaths > max(2, c.table.len()/flapShare) {
		return
	}
	if f == nil {
		if len(c.flaps) >= maxFlaps && !c.forgiveOne(now) {
			return
		}
		f = &flap{name: name}
		f.timer.Value = f
		c.flaps[name] = f
	}
	f.before = f.penaltyAt(now)
	f.penalty, f.at = f.before+1, now
	if crashed {
		f.penalty = min(f.before+crashPenalty, max(f.before, firstHoldPenalty))
	}
}

// noteQuickVerdict remembers that the death of m, which countDeath has just seen, came from signs of a crash,
// and sooner than any suspicion would have ended.
func (c *Core) noteQuickVerdict(now time.Time, m *member, sp *suspicion) {
	f := c.flaps[m.node.Name]
	if f != nil && f.at.Equal(now) && (len(sp.witnesses) > 0 || sp.refused) && now.Sub(sp.start) < sp.min {
		f.quick = m.incarnation
	}
}

// sameProcessReturned reports whether the process that wires have declared dead has announced this incarnation. A new
// process begins anew, or refutes with successorStep.
func (f *flap) sameProcessReturned(incarnation uint32) bool {
	return f.quick != 0 && incarnation > f.quick && incarnation-f.quick < successorStep
}

// forgive drops the penalty of a name. A member that leaves in good order does not flap.
func (c *Core) forgive(name string) {
	if f := c.flaps[name]; f != nil {
		c.timers.Remove(&f.timer)
		delete(c.flaps, name)
	}
}

// forgiveOne makes room for another name by dropping the smallest penalty. It returns
// false if all members with a penalty are held.
func (c *Core) forgiveOne(now time.Time) bool {
	var least *flap
	for _, f := range c.flaps {
		if f.timer.Scheduled() {
			continue
		}
		if least == nil || f.penaltyAt(now) < least.penaltyAt(now) || f.penaltyAt(now) == least.penaltyAt(now) && f.name < least.name {
			least = f
		}
	}
	if least == nil {
		return false
	}
	delete(c.flaps, least.name)
	return true
}

// flapHoldFor returns how long a member with this penalty is held after its return.
func (c *Core) flapHoldFor(penalty float64) time.Duration {
	if penalty <= flapLimit {
		return 0
	}
	times := math.Exp2(math.Round(penalty) - firstHoldPenalty)
	return time.Duration(float64(c.p.FlapHold) * min(max(1, times), flapHoldMax))
}

// hideIfUnproven hides a member that has just joined or returned, if there is a reason to.
// The caller has not told users about m yet.
func (c *Core) hideIfUnproven(now time.Time, m *member) {
	if m == c.self {
		return
	}
	if f := c.flaps[m.node.Name]; f != nil {
		if f.sameProcessReturned(m.incarnation) {
			f.penalty = f.before // the mistake was this library's, and the member has never failed
		}
		f.quick = 0
		if hold := c.flapHoldFor(f.penaltyAt(now)); hold > 0 {
			m.editDetails(func(r *details) { r.hidden = true })
			c.timers.Set(now, &f.timer, now.Add(hold))
			c.trace(TraceEvent{Kind: TraceHeld, Node: m.node.Name, D: hold})
			c.note(now, m, Evidence{Kind: EvidenceHeld, D: hold})
			return
		}
	}
	if c.p.ConfirmNewcomers && c.p.ProbeInterval > 0 { // without probes, one lost ping would hide m for ever
		m.editDetails(func(r *details) { r.hidden = true })
	}
}

// holdEnded shows a member at the end of its hold. If the member is suspect at that
// moment, it is held for as long again.
func (c *Core) holdEnded(now time.Time, f *flap) {
	m := c.table.named(f.name)
	if m == nil || !m.details().hidden {
		return
	}
	if m.node.State != Alive && c.p.FlapHold > 0 {
		c.timers.Set(now, &f.timer, now.Add(max(c.p.FlapHold, c.flapHoldFor(f.penaltyAt(now)))))
		return
	}
	c.note(now, m, Evidence{Kind: EvidenceShown})
	c.show(m)
}

// awaitsAnswer reports whether users will see m as soon as m answers a ping of this node.
func (c *Core) awaitsAnswer(m *member) bool {
	return m.details().hidden && !m.gone() && c.heldUntil(m.node.Name).IsZero()
}

// askNewcomer probes m if m is hidden until it answers. Otherwise m would wait for its
// turn in the round of probes, which takes minutes in a large cluster.
func (c *Core) askNewcomer(now time.Time, m *member) {
	if c.awaitsAnswer(m) && m.details().probe == nil {
		c.startProbe(now, m)
	}
}

// showIfNotHeld shows a newcomer, because it has answered a ping.
func (c *Core) showIfNotHeld(m *member) {
	if !m.details().hidden {
		return
	}
	if f := c.flaps[m.node.Name]; f == nil || !f.timer.Scheduled() {
		c.show(m)
	}
}

// show tells users about a member that was hidden.
func (c *Core) show(m *member) {
	m.editDetails(func(r *details) { r.hidden = false })
	c.notify(NoticeJoin, m, nil)
}

// heldUntil returns when the hold of a member ends, or zero if it is not held.
func (c *Core) heldUntil(name string) time.Time {
	if f := c.flaps[name]; f != nil && f.timer.Scheduled() {
		return f.timer.At()
	}
	return time.Time{}
}
