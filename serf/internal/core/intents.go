package core

import (
	"bytes"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/serf/internal/message"
)

// An intent says that a member joins or leaves on purpose. The intent with the highest Lamport time
// wins. Any member may send a leave intent about another member, which refutes it if it is running.
//
// A push/pull does not carry the time of a leave intent, so NewMerge guesses it. Such a leave is
// called guessed.

// earlyIntent is the newest intent about a node that is not a member, or not yet.
type earlyIntent struct {
	time           uint64
	leave, guessed bool
	expires        time.Time // the intent is not applied after this time
	lastSeen       time.Time // when the last copy arrived; the entry stays while more may come
}

const (
	// maxEarlyIntents bounds Core.early. When that is full, intents about new names are dropped.
	// Evicting older intents instead would make their copies look new, and circulate forever.
	maxEarlyIntents = 8192

	// A live member stays in the status Leaving for at most LeaveTime plus leavingGrace. If a
	// member is forced to leave just after it has crashed, the grace gives memberlist time to
	// detect the crash.
	leavingGrace = 30 * time.Second
)

// source says how an intent or a user event has arrived.
type source int

const (
	byGossip   source = iota // also used for this node's own messages
	byPushPull               // the time of a leave is then guessed by NewMerge
)

func (c *Core) handleIntent(now time.Time, b []byte) error {
	var in message.Intent
	err := in.Decode(b)
	if err == nil && c.applyIntent(now, in, byGossip) {
		c.queueIntent(now, in.Node, bytes.Clone(b))
	}
	return err
}

// applyIntent applies an intent, and reports whether it should be gossiped.
func (c *Core) applyIntent(now time.Time, in message.Intent, from source) bool {
	if !c.witness(now, &c.memberClock, in.LTime) {
		return false
	}
	m := c.members[in.Node]
	guessed := in.Leave && from == byPushPull
	if m == nil {
		return c.keepEarlyIntent(now, in, guessed)
	}
	if from == byPushPull && in.Node == c.p.Name && !c.leaving {
		c.checkOwnStatus(now, m, in)
		return false
	}
	// At equal times, an intent from gossip replaces a guessed leave. The same guess again applies
	// only if the member has failed since, and marks it as left.
	guessAboutFailed := guessed && m.Status == Failed
	winsTie := m.guessed && (from == byGossip || guessAboutFailed)
	losesTie := in.LTime == m.statusTime && !winsTie
	if in.LTime < m.statusTime || losesTie {
		return false
	}
	if in.Node == c.p.Name && in.Leave != c.leaving {
		c.announce(now)
		return false
	}
	m.statusTime, m.guessed = in.LTime, guessed
	switch {
	case in.Leave:
		c.applyLeave(now, m, in.Prune)
	case m.Status == Leaving:
		m.Status = Alive
		c.endDeparture(m)
	}
	return true
}

func (c *Core) applyLeave(now time.Time, m *member, prune bool) {
	switch m.Status {
	case Alive:
		m.Status = Leaving
		m.departure = &departure{expires: now.Add(c.p.LeaveTime).Add(leavingGrace)}
		m.departure.timer.Value = m
		c.departureDue(now, m)
	case Failed:
		m.Status = Left
		c.fx.Abandoned = append(c.fx.Abandoned, m.Name)
		c.report(now, Change{Kind: KindLeave, Member: m.Member, Forced: true})
	}
	if prune && m.Status == Left {
		c.erase(now, m, true)
	} else if prune {
		m.departure.pruneAt = now.Add(c.p.LeaveTime)
	}
}

func (m *member) onTimer(c *Core, now time.Time) { c.departureDue(now, m) }

// departureDue advances the departure of m: it makes m alive again, erases it, or sets the timer
// for the next deadline. A live member is never pruned.
func (c *Core) departureDue(now time.Time, m *member) {
	switch d := m.departure; {
	case m.Live() && now.Before(d.expires):
		c.timers.Set(now, &d.timer, d.expires)
	case m.Live(): // m's refutation was lost, or the intent was about an earlier process
		m.Status = Alive
		c.endDeparture(m)
	case d.pruneAt.IsZero():
		c.endDeparture(m)
	case now.Before(d.pruneAt):
		c.timers.Set(now, &d.timer, d.pruneAt)
	default:
		c.erase(now, m, true)
	}
}

func (c *Core) endDeparture(m *member) {
	if m.departure != nil {
		c.timers.Remove(&m.departure.timer)
		m.departure = nil
	}
}

// keepEarlyIntent remembers an intent about an unknown name, and reports whether it is new.
func (c *Core) keepEarlyIntent(now time.Time, in message.Intent, guessed bool) bool {
	old, known := c.early[in.Node]
	// At equal times, the new intent wins only if it is real and the old one was guessed.
	losesTie := in.LTime == old.time && (guessed || !old.guessed)
	switch {
	case known && (in.LTime < old.time || losesTie):
		old.lastSeen = now
		c.early[in.Node] = old
		return false
	case len(in.Node) > swim.MaxNameLen:
		c.Drop(Malformed, "an intent with a name that is too long")
		return false
	case !known && len(c.early) >= maxEarlyIntents:
		c.Drop(TooManyNames, "an intent about "+in.Node)
		return false
	}
	c.early[in.Node] = earlyIntent{in.LTime, in.Leave, guessed, now.Add(c.p.IntentTimeout), now}
	// Do not call abandon for a guessed leave of a node that is not being dialed, because a
	// push/pull may list thousands of those.
	if in.Leave && (!guessed || c.Reconnects(in.Node)) {
		c.abandon(in.Node)
	}
	return true
}

// applyEarlyIntent applies the remembered intent about m, which has just joined. It ignores a
// guessed leave, which must be about an earlier process of m.
func (c *Core) applyEarlyIntent(now time.Time, m *member) {
	e, known := c.early[m.Name]
	delete(c.early, m.Name)
	if !known || now.After(e.expires) {
		return
	}
	m.statusTime, m.guessed = e.time, e.guessed
	if e.leave && !e.guessed && m.Name != c.p.Name {
		c.applyLeave(now, m, false)
	}
}

// checkOwnStatus sends a new join intent if a push/pull shows that some member has not accepted the
// last one. A hashicorp/serf member may have guessed that this node has left, and then lists it as
// leaving until a later intent arrives. The only sign in its push/pull is a Lamport time for this
// node that this node has never sent.
//
// The first new intent takes the next Lamport time, as in hashicorp/serf. The guess may have that
// same time, and the intent is then ignored. So a second intent skips ahead by returnLead. It is
// sent at the end of a Join, or when a push/pull shows the time of the first.
func (c *Core) checkOwnStatus(now time.Time, self *member, in message.Intent) {
	j := &c.joining
	onlyFirstAnswerSent := j.returned && !j.skipped
	mayBeGuess := in.Leave || onlyFirstAnswerSent
	tiesWithGuess := in.LTime == self.statusTime && mayBeGuess
	if in.LTime > self.statusTime || tiesWithGuess {
		c.announce(now)
		j.returned = true
	}
}

// returnLead is how far the Lamport time of a join intent skips ahead after this node has returned.
// hashicorp/serf raises the guessed time of an earlier leave by one with each push/pull. If the
// guess reached the time of the join intent, hashicorp/serf would drop the intent, and
// checkOwnStatus could not notice that.
const returnLead = 1024

// announce sends a join intent, unless this node is leaving.
func (c *Core) announce(now time.Time) {
	if c.leaving {
		return
	}
	if c.joining.returned {
		c.memberClock.skip(now, returnLead)
		c.joining.skipped = true
	}
	c.sendIntent(now, message.Intent{Node: c.p.Name})
}

// directLeaveTargets is how many members also get this node's leave intent directly, because a
// hashicorp/serf member that misses the gossip reports a failure.
const directLeaveTargets = 64

// Leave tells all members that this node leaves.
func (c *Core) Leave(now time.Time) Ticket {
	c.leaving = true
	c.timers.Remove(&c.search.reconnect)
	c.timers.Remove(&c.search.rejoin)
	b := c.sendIntent(now, message.Intent{Leave: true, Node: c.p.Name})
	others := slices.DeleteFunc(c.Recipients(), func(n *Node) bool { return n.Name == c.p.Name })
	for _, n := range pick(c.rng, others, directLeaveTargets) {
		c.fx.Packets = append(c.fx.Packets, Packet{n, b.Value.msg})
	}
	c.fx.Own = b.Value.msg
	return c.await(now, b)
}

// ForceLeave tells all members that another member has left. As in hashicorp/serf, it returns a
// ticket to wait for only if some other member is alive. The intent is queued in any case, so that
// a leaving member can refute it.
func (c *Core) ForceLeave(now time.Time, name string, prune bool) Ticket {
	if name == c.p.Name || len(name) > swim.MaxNameLen {
		return 0
	}
	b := c.sendIntent(now, message.Intent{Leave: true, Node: name, Prune: prune})
	if !slices.ContainsFunc(c.order, func(m *member) bool { return m.Status == Alive && m.Name != c.p.Name }) {
		return 0
	}
	return c.await(now, b)
}

func (c *Core) sendIntent(now time.Time, in message.Intent) *broadcast {
	in.LTime = c.memberClock.tick()
	c.applyIntent(now, in, byGossip)
	c.fx.Gossip = true
	return c.queueIntent(now, in.Node, in.Encode())
}
