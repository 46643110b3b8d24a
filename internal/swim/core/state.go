package core

import (
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file decides which state a member is in. Only four functions change the state:
// alive, beginSuspicion, markGone, and deadAgain, which corrects dead to left. Gossip, events
// and timers follow from them.
//
//	               alive, with a higher incarnation
//	            ┌──────────┬─────────┬────────┐
//	            ▼          │         │        │
//	unknown ► alive ──► suspect ──► dead ──► left
//	            │          │                  ▲
//	            └──────────┴──────────────────┘
//	             dead, from the member itself

// handleAlive handles the message that a member is alive at an incarnation.
func (c *Core) handleAlive(now time.Time, a *wire.Alive) {
	m := c.table.Find(a.Node)
	if m == nil {
		c.addNewcomer(now, a)
		return
	}
	if m == c.self && c.leaving {
		return
	}
	if !c.plausible(now, m, a) {
		return
	}
	if m != c.self {
		c.keepAccusable(now, a)
	}
	port := c.p.PortOf(a.Port)
	switch moved := swim.AddrPort(a.Addr, port) != m.Addr(); {
	case moved && !c.gate.SentByMember(now) && !c.sentByClaimant(m, swim.AddrPort(a.Addr, port)):
		c.updateFromNonMember(now, a)
	case c.p.Identity.On && m != c.self && !c.screen(now, m, a, moved):
	case moved:
		c.claimedElsewhere(now, m, a, port)
	case m == c.self:
		same := slices.Equal(a.Meta, m.Record().Meta) && c.areOwnVersions(a.Vsn)
		contradicts := a.Incarnation == m.Incarnation() && !same
		if a.Incarnation > m.Incarnation() || contradicts {
			c.refute(now, a.Incarnation, "alive", m.Name())
		}
	case a.Incarnation > m.Incarnation():
		c.alive(now, m, a, port)
	case a.Incarnation == m.Incarnation() && swim.FlagsOf(a.Vsn) != 0:
		c.addFlags(now, m, swim.FlagsOf(a.Vsn))
	}
}

// plausible reports whether m can have announced a record. If not, it counts the message as dropped.
func (c *Core) plausible(now time.Time, m *member, a *wire.Alive) bool {
	if swim.BadVersions(a.Vsn) {
		c.trace(swim.TraceEvent{Kind: swim.TraceVersion, Node: m.Name()})
		return false
	}
	if !swim.AddrPort(a.Addr, 0).IsValid() || a.Incarnation == 0 || len(a.Meta) > swim.MaxMeta {
		c.dropped(reason.BadRecord)
		return false
	}
	exemptFromLimit := m != c.self && c.credentialOf(a.Vsn).needsNoClock(c.p.Identity)
	return exemptFromLimit || c.recordReachable(now, a, c.roomFor(m, 0))
}

func (c *Core) addNewcomer(now time.Time, a *wire.Alive) {
	switch {
	case string(a.Node) == c.p.Name:
		return // this node was refused as a member
	case len(a.Vsn) < 6 || swim.BadVersions(a.Vsn):
		// Without versions the member could not take part in a push/pull. Other
		// implementations would even refuse this node's table because of it.
		c.trace(swim.TraceEvent{Kind: swim.TraceVersion, Node: string(a.Node[:min(len(a.Node), swim.MaxNameLen)])})
		return
	case a.Incarnation == 0 || !swim.AddrPort(a.Addr, 0).IsValid() || len(a.Meta) > swim.MaxMeta || len(a.Node) == 0 || len(a.Node) > swim.MaxNameLen:
		c.dropped(reason.BadRecord)
		return
	case !c.credentialOf(a.Vsn).needsNoClock(c.p.Identity) && !c.recordReachable(now, a, 0):
		return
	case c.table.Len() >= swim.MaxMembers:
		c.dropped(reason.TableFull)
		return
	case !c.gate.SentByMember(now):
		c.updateFromNonMember(now, a)
		return
	case c.p.Identity.On && !c.accepts(now, a):
		return
	case !(c.merge.running && c.merge.origin.asked) && !c.gate.Newcomer(now, c.merge.running):
		c.dropped(reason.TooManyNewcomers)
		return
	}
	c.keepAccusable(now, a)
	c.reconcile.NoteReturn(a)
	// c.unknown can serve every newcomer, because alive replaces it at once.
	c.unknown = swim.Record{Node: swim.Node{Name: string(a.Node), State: swim.Dead}}
	m := c.table.Insert(&c.unknown, 0, now)
	c.alive(now, m, a, c.p.PortOf(a.Port))
	c.applyEarlyLeave(now, m)
	if c.p.Identity.On && wire.HasIdentity(a.Vsn) && !c.keyed(m) {
		c.inquire(now, m)
	}
}

// alive makes m alive, or updates it, as the message says. The caller has checked that
// the message is valid and new.
func (c *Core) alive(now time.Time, m *member, a *wire.Alive, port uint16) {
	old, flags := m.Record(), swim.FlagsOf(a.Vsn)
	metaChanged := !slices.Equal(a.Meta, old.Meta)
	resume := metaChanged && flags&swim.FlagWires != 0 && c.brokenWireCounts(now, m, a.Incarnation)
	if detailsOf(m).wireBroke {
		editDetails(m, func(r details) details { r.wireBroke = false; return r })
	}
	c.endAlarm(m)
	c.accusationEnded(now, m, false)
	c.endSuspicion(m)
	if c.endDeparture(m) {
		c.trace(swim.TraceEvent{Kind: swim.TraceStays, Node: m.Name()})
	}
	returned := c.heal.SeeksAt(a.Node, swim.AddrPort(a.Addr, port)) // then it has answered before
	c.table.SetIncarnation(m, a.Incarnation)
	if m.State() != swim.Alive && historyOf(m).evidence != nil {
		c.note(now, m, swim.Evidence{Kind: swim.EvidenceRefuted, From: m.Name(), N: int(a.Incarnation)})
	}
	c.trace(swim.TraceEvent{Kind: swim.TraceAlive})
	c.loss.Refuted(now, m)
	c.setLossTimer(now)
	c.noteKey(m, a.Vsn)
	keepForeignVersions(m, a.Vsn)
	if old.Wired() && (old.State != swim.Alive || !metaChanged) {
		c.wires.noteRefutation(now, m)
	}
	if old.State == swim.Alive && !metaChanged && flags == old.Flags && port == old.Port && slices.Equal(a.Addr, old.Addr) &&
		(len(a.Vsn) < 6 || slices.Equal(a.Vsn[:6], old.Vsn())) {
		c.queueAlive(now, m)
		return // only the incarnation is new, which users do not see
	}
	n := old.WithAddr(a.Addr)
	n.State, n.Port, n.Flags = swim.Alive, port, flags
	if metaChanged {
		n.Meta = slices.Clone(a.Meta)
	}
	n.SetVersions(a.Vsn)
	moved := n.AddrPort() != old.AddrPort()
	if moved {
		c.gate.AddressAdded()
	}
	kind, was := swim.NoticeChanged, old
	switch {
	case m.Gone():
		kind, was = swim.NoticeJoin, nil // old is not in the users' list, and may be c.unknown
	case metaChanged:
		kind = swim.NoticeUpdate
	}
	if kind == swim.NoticeJoin {
		c.heal.Joined(now, n.Name)
		c.loss.Joins(now, m, n.AddrPort(), c.merge.running)
		c.setLossTimer(now)
		c.hideIfUnproven(now, m)
	}
	if moved || m.Gone() { // another process, or another path to it
		m.RTT = table.RoundTrip{}
		editDetails(m, func(r details) details { r.nackTime = table.RoundTrip{}; return r })
		c.setUnheard(m, c.p.Has(swim.MechHeard) && !returned && !c.justStarted(now) && !c.vouchedFor(now, n))
	}
	if !detailsOf(m).unheard { // otherwise the update may be forged: see healRound
		c.heal.Found(n.Name)
	}
	c.table.Set(m, n, now)
	switch {
	case old == &c.unknown:
		c.queueUnknown(now, m)
	case kind == swim.NoticeJoin && (old.State == swim.Left || metaChanged):
		c.noteChange(now)
		c.queueNewcomer(now, m, gossip.Join, false)
	case kind == swim.NoticeJoin:
		c.queueNewcomer(now, m, gossip.Accusation, false)
	case old.State == swim.Alive && metaChanged:
		c.queueMetaChange(now, m)
	default:
		c.queueAlive(now, m)
	}
	if moved && was != nil {
		// Many programs ignore updates, because in hashicorp/memberlist an address changes only between a leave and a join.
		c.note(now, m, swim.Evidence{Kind: swim.EvidenceMoved})
		c.notifyLeave(now, m, asDead(was), was)
		kind, was = swim.NoticeJoin, nil
	}
	c.notify(kind, m, was)
	c.askNewcomer(now, m)
	if resume && !moved {
		c.resumeAlarm(now, m)
	}
}

// handleSuspect handles another member's accusation.
func (c *Core) handleSuspect(now time.Time, s *wire.Suspect) {
	if s.Incarnation == math.MaxUint32 {
		// The accused could not refute this, because there is no higher incarnation.
		c.dropped(reason.Incarnation)
		return
	}
	m := c.accused(s.Node)
	if s.Ended {
		c.alarms.askedAbout, c.alarms.askedAt = m, now
	}
	if m == nil || m.Gone() {
		return
	}
	if s.Incarnation < m.Incarnation() {
		if s.Ended {
			c.hurryMetaChange(now, m)
		}
		c.oldAccusation(now, m, s.From)
		return
	}
	if len(s.From) > swim.MaxNameLen {
		c.dropped(reason.BadAccusation)
		return
	}
	if c.accusable(now, m, s.Incarnation) {
		c.suspect(now, m, accusation{incarnation: c.accusedIncarnation(m, s.Incarnation), from: string(s.From), witness: s.Ended})
	}
}

// accused returns the member that an accusation is about, or nil if there is none. It counts
// an accusation without a name as dropped.
func (c *Core) accused(name []byte) *member {
	if len(name) == 0 {
		c.dropped(reason.BadAccusation)
	}
	return c.table.Find(name)
}

// accusation is a member's statement that another one does not answer.
type accusation struct {
	incarnation uint32
	from        string
	witness     bool // from is a witness of a crash: see alarm
	ownProbe    bool // a probe of this node has failed
}

// suspect handles an accusation of m. It makes m suspect or, if m is suspect
// already, counts a confirmation. This node refutes an accusation of itself.
func (c *Core) suspect(now time.Time, m *member, a accusation) {
	if a.incarnation < m.Incarnation() || m.Gone() {
		return
	}
	if m == c.self {
		c.refute(now, a.incarnation, "suspect", a.from)
		return
	}
	resume := a.witness && c.brokenWireCounts(now, m, a.incarnation) // the accuser has an update of m that this node lacks
	c.endOldSuspicion(now, m, a.incarnation)
	if detailsOf(m).departure != nil {
		return // m is leaving, so its silence proves nothing
	}
	if sp := detailsOf(m).suspicion; sp == nil {
		c.table.SetIncarnation(m, a.incarnation)
		c.queueSuspect(now, m, a, 0)
		c.beginSuspicion(now, m, a.from).ownProbe = a.ownProbe
	} else if sp.confirm(a.from) {
		if sp.look == nil {
			c.awaitEnd(now, m)
		}
		c.note(now, m, swim.Evidence{Kind: swim.EvidenceConfirmed, From: a.from, N: len(sp.confirmers), D: max(0, sp.deadline().Sub(now))})
		if !sp.declaredDead { // the confirmation would replace the message that m is dead
			c.queueConfirmation(now, m, a)
		}
	}
	if a.witness {
		c.addWitness(now, m, a.from)
	}
	if resume {
		c.resumeAlarm(now, m)
	}
}

// suspectByMerge handles a push/pull entry that calls m suspect or dead. The entry does
// not name the accuser. So it confirms nothing, and this node does not gossip it, because
// that would turn one accuser into many. Instead this node tells m, so that m can refute.
func (c *Core) suspectByMerge(now time.Time, m *member, incarnation uint32) {
	if incarnation < m.Incarnation() || incarnation == math.MaxUint32 || m.Gone() || !c.accusable(now, m, incarnation) {
		return
	}
	incarnation = c.accusedIncarnation(m, incarnation)
	if r := detailsOf(m); incarnation == m.Incarnation() && (r.suspicion != nil || r.departure != nil) {
		return
	}
	if m == c.self {
		c.refute(now, incarnation, "suspect", "push/pull")
		return
	}
	ask := c.mayAsk(now, m)
	if !ask && !c.heard(now, m) {
		return // m gets no reminder and no last look, so it would never learn of the suspicion
	}
	c.endOldSuspicion(now, m, incarnation)
	c.table.SetIncarnation(m, incarnation)
	c.beginSuspicion(now, m, "")
	if ask {
		c.sendTo(m, appendSuspect(c.fx.Buf, m, c.p.Name))
	}
}

// beginSuspicion makes m suspect. accuser may be empty.
func (c *Core) beginSuspicion(now time.Time, m *member, accuser string) *suspicion {
	c.setUnheard(m, !c.heard(now, m)) // the time without an accusation ends here
	n := m.Record().Copy()
	n.State = swim.Suspect
	c.notify(swim.NoticeChanged, m, c.table.Set(m, n, now))
	c.trace(swim.TraceEvent{Kind: swim.TraceSuspect})
	sp := newSuspicion(&c.p, now, accuser, c.table.Len())
	if since := c.health.DeafSince(); accuser == c.p.Name && !since.IsZero() {
		sp.start = since // while this node was deaf it accused nobody, but m was silent too
	}
	if c.p.PauseTolerance > 0 && c.p.ProbeInterval > 0 && sp.k > 0 && accuser != c.p.Name {
		// Confirmations end such a suspicion, and not the passing of time. So about 2(k+1) members probe m at once.
		if detailsOf(m).probe == nil && c.rng.IntN(max(1, c.table.Live())) < 2*(sp.k+1) {
			c.startProbe(now, m)
		}
	}
	if detailsOf(m).unheard {
		sp.spared = MaxSpared // no last look
	}
	editDetails(m, func(r details) details { r.suspicion = sp; return r })
	sp.timer.Value = m
	c.awaitEnd(now, m)
	kind := swim.EvidenceAccused
	if accuser == "" {
		kind = swim.EvidenceHearsay
	}
	c.note(now, m, swim.Evidence{Kind: kind, From: accuser, D: sp.deadline().Sub(now)})
	if !detailsOf(m).unheard {
		c.followUp(now)
		c.fetchRefutation(now, m)
	}
	return sp
}

// endOldSuspicion ends m's suspicion and its leave message if a message names a higher
// incarnation: m has refuted, and this node has missed it. An accusation of the new
// incarnation then begins a new suspicion. It must not confirm the old one, which may be
// almost over.
func (c *Core) endOldSuspicion(now time.Time, m *member, incarnation uint32) {
	if incarnation <= m.Incarnation() {
		return
	}
	c.endAlarm(m)
	c.endDeparture(m)
	c.accusationEnded(now, m, false)
	c.endSuspicion(m)
}

func (c *Core) endSuspicion(m *member) {
	sp := detailsOf(m).suspicion
	if sp == nil {
		return
	}
	if sp.look != nil {
		c.endLastLook(sp.look)
	}
	c.timers.Remove(&sp.timer)
	editDetails(m, func(r details) details { r.suspicion = nil; return r })
}

// bury declares m dead, which is suspect. crashed says that witnesses have seen its process end.
func (c *Core) bury(now time.Time, m *member, crashed bool) {
	sp := detailsOf(m).suspicion
	if crashed {
		c.reportCrash(now, m)
	} else if !sp.declaredDead {
		c.note(now, m, swim.Evidence{Kind: swim.EvidenceExpired, N: len(sp.confirmers)})
		c.trace(swim.TraceEvent{Kind: swim.TraceSuspicionFail, Node: m.Name(), N: len(sp.confirmers), Wanted: sp.k})
	}
	if !sp.declaredDead {
		c.queueDead(now, m, c.p.Name)
	}
	if a := c.alarms.about(m); a != nil && a.broken {
		editDetails(m, func(r details) details { r.wireBroke = true; return r })
	}
	c.endAlarm(m)
	c.accusationEnded(now, m, true)
	c.endSuspicion(m)
	c.markGone(now, m, swim.Dead)
	c.countDeath(now, m.Name(), crashed && sp.refused)
	if (len(sp.witnesses) > 0 || sp.refused) && now.Sub(sp.start) < sp.min {
		c.damping.QuickVerdict(now, m.Name(), m.Incarnation())
	}
	if !crashed && !sp.refused {
		c.loss.TimedOut(now, m.Name())
	}
	c.heal.Crashed(m.Name(), crashed)
	c.nameIsFree(now, m)
}

// handleDead handles the message that a member is dead, or has left if it says so itself.
func (c *Core) handleDead(now time.Time, d *wire.Dead) { c.handleDeadFrom(now, d, netip.AddrPort{}) }

// handleDeadFrom is handleDead for a message in a packet.
func (c *Core) handleDeadFrom(now time.Time, d *wire.Dead, sender netip.AddrPort) {
	m := c.accused(d.Node)
	if m == nil {
		if slices.Equal(d.From, d.Node) && !c.merge.running {
			c.earlyLeaves.keep(now, d)
		}
		return
	}
	if m == c.self {
		c.noteOwnDeath(now, d.Incarnation, string(d.From))
	}
	if d.Incarnation < m.Incarnation() {
		c.oldAccusation(now, m, d.From)
		return
	}
	if d.Incarnation == math.MaxUint32 && m.Incarnation() != math.MaxUint32 {
		c.dropped(reason.Incarnation)
		return
	}
	if len(d.From) > swim.MaxNameLen {
		c.dropped(reason.BadAccusation)
		return
	}
	switch isLeave := c.keyed(m) && slices.Equal(d.From, d.Node); {
	case isLeave && c.hasSigned(m, d):
		c.signedLeave(now, m, d)
	case isLeave && c.p.Identity.Require:
		c.suspectByMerge(now, m, d.Incarnation) // m may have crashed, and a liar says that it has left
	case c.accusable(now, m, d.Incarnation):
		c.dead(now, m, c.accusedIncarnation(m, d.Incarnation), string(d.From), sender)
	}
}

// dead handles the message that m is dead, or has left if m itself says so. A live member
// is asked first. This node refutes updates about itself.
func (c *Core) dead(now time.Time, m *member, incarnation uint32, from string, sender netip.AddrPort) {
	if m == c.self {
		if !c.leaving {
			c.refute(now, incarnation, "dead", from)
		} else if c.ownLeave != nil {
			c.ownLeave.questioned = now
		}
		return
	}
	if m.Gone() {
		c.deadAgain(now, m, incarnation, from)
		return
	}
	switch {
	case detailsOf(m).departure != nil && incarnation <= m.Incarnation():
		// m is leaving, and this is nothing new.
	case from == m.Name():
		c.hearLeave(now, m, incarnation, sender)
	case now.Sub(historyOf(m).lookedAt) < c.p.ShortestAckTimeout():
		// No honest member declares m dead twice in that time, and each verdict costs the member a ping.
	default:
		c.endOldSuspicion(now, m, incarnation)
		c.declaredDead(now, m, incarnation, from)
	}
}

// declaredDead handles another member's verdict that m, alive or suspect here, is dead.
// It passes the verdict on and gives m a last look. An unheard member gets none, but it may
// be a newcomer, and has the shortest suspicion timeout to refute. declaredDead ignores the
// copies that arrive while the verdict spreads: each would begin another look, and m is
// spared only MaxSpared times.
func (c *Core) declaredDead(now time.Time, m *member, incarnation uint32, from string) {
	sp := detailsOf(m).suspicion
	if sp != nil && sp.declaredDead && incarnation <= m.Incarnation() {
		return
	}
	c.table.SetIncarnation(m, incarnation)
	c.queueDead(now, m, from)
	if sp == nil {
		sp = c.beginSuspicion(now, m, from)
	}
	sp.declaredDead, sp.declaredBy = true, from
	c.note(now, m, swim.Evidence{Kind: swim.EvidenceDeclared, From: from})
	if detailsOf(m).unheard {
		sp.max = sp.min
		c.awaitEnd(now, m)
	} else if !c.startLastLook(now, m) {
		c.bury(now, m, false)
	}
}

// markGone makes m, which was alive or suspect, dead or left.
func (c *Core) markGone(now time.Time, m *member, state swim.State) {
	n := m.Record().Copy()
	n.State = state
	was := c.table.Set(m, n, now)
	kind := swim.EvidenceDead
	if state == swim.Left {
		kind = swim.EvidenceLeft
	}
	c.note(now, m, swim.Evidence{Kind: kind})
	c.notifyLeave(now, m, n, was)
	editDetails(m, func(r details) details { r.hidden = false; return r })
	c.trace(swim.TraceEvent{Kind: swim.TraceDead})
	if state == swim.Left {
		c.forgive(n.Name)
	} else if !detailsOf(m).unheard {
		c.seek(now, m)
	}
	c.watchedGone(now, m)
	c.heal.MemberGone(now, m)
	c.setHealTimer(now)
	if !c.rounds[roundReap].Scheduled() {
		c.timers.Set(now, &c.rounds[roundReap], now.Add(c.p.GossipToDead+time.Nanosecond))
	}
}

// deadAgain handles further updates about a member that is gone. It keeps the higher
// incarnation, so that older alive messages cannot bring m back, and corrects dead to
// left. The time of death does not change.
func (c *Core) deadAgain(now time.Time, m *member, incarnation uint32, from string) {
	upgraded := from == m.Name() && m.State() == swim.Dead
	if !upgraded && incarnation == m.Incarnation() {
		return
	}
	c.table.SetIncarnation(m, incarnation)
	if upgraded {
		n := m.Record().Copy()
		n.State = swim.Left
		was := c.table.Correct(m, n)
		c.heal.NoteLeaver(now, m)
		c.forgive(n.Name)
		c.notify(swim.NoticeChanged, m, was)
	}
	c.queueDead(now, m, from)
	if upgraded {
		c.nameIsFree(now, m)
	}
}

// reap removes the members that have been gone for longer than GossipToTheDeadTime. It
// never removes this node. The next call is due when the next member is, but at least a
// second later, so that many departures together renumber the table only a few times.
func (c *Core) reap(now time.Time) {
	longest := time.Duration(-1) // how long a member that stays has been gone
	c.table.RemoveGone(func(m *member) bool {
		if m == c.self {
			return false
		}
		age := c.table.StateAge(now, m)
		if age > c.p.GossipToDead && c.claims.of(m) == nil { // a claim to the name is due as well
			c.dropUpdate(m) // if the name returns, it is another member
			c.gate.MemberRemoved()
			c.forgetFormer(m)
			if !detailsOf(m).unheard { // otherwise it may have been invented
				c.reconcile.Bury(now, m)
			}
			c.setUnheard(m, false)
			return true
		}
		longest = max(longest, age)
		return false
	})
	c.explained = slices.DeleteFunc(c.explained, func(m *member) bool { return c.table.Named(m.Name()) != m })
	if longest >= 0 {
		due := now.Add(c.p.GossipToDead + time.Nanosecond - longest)
		if soonest := now.Add(min(time.Second, c.p.GossipToDead)); due.Before(soonest) {
			due = soonest
		}
		c.timers.Set(now, &c.rounds[roundReap], due)
	}
}

func (c *Core) dropped(why reason.Reason) {
	c.trace(swim.TraceEvent{Kind: swim.TraceDropped, Reason: why})
}

// maxJump is how far an incarnation can be above the clock in seconds: 48 days. Most members count from 1, but
// some count in seconds, and their clocks may be wrong.
//
// Without a limit, one forged packet could take a member to the highest incarnation, where it
// can refute nothing for the rest of its life. The limit must not depend on the known
// incarnation: a few forged accusations, each higher than the one before, could then take a
// member to an incarnation that only the member itself believes. With the clock, all members
// have the same limit, as far as their clocks agree, and it rises by itself.
//
// For accusations the limit is refuteRoom lower. Otherwise the others would believe the
// refutation of an accusation at the limit a second late, and by then there may be a new one.
//
// For all updates about this node the limit lies between the two. So this node refutes each accusation
// that another member believes, and that member believes the refutation, even if their clocks
// differ by almost ownRoom seconds.
const (
	maxJump    = 1 << 22
	refuteRoom = 60
	ownRoom    = refuteRoom / 2
)

// roomFor returns room, or ownRoom if m is this node.
func (c *Core) roomFor(m *member, room int64) int64 {
	if m == c.self {
		return ownRoom
	}
	return room
}

// roomAbove returns how far an incarnation is below the limit.
func roomAbove(now time.Time, incarnation uint32) int64 {
	return now.Unix() + maxJump - int64(incarnation)
}

// reachable reports whether a member can have reached an incarnation, with room for further
// ones. If not, it counts the message as dropped.
func (c *Core) reachable(now time.Time, incarnation uint32, room int64) bool {
	if roomAbove(now, incarnation) < room {
		c.dropped(reason.Incarnation)
		return false
	}
	return true
}

// accusable reports whether m could refute an accusation at that incarnation. A member with
// a key can always be accused, because its incarnation is not lowered. At the limit, its acks keep it a member.
func (c *Core) accusable(now time.Time, m *member, incarnation uint32) bool {
	return c.keyed(m) || c.reachable(now, incarnation, c.roomFor(m, refuteRoom))
}

// keepAccusable lowers an incarnation near the limit to one above the limit for accusations. That incarnation
// still refutes every accusation. Otherwise one forged alive message would hide a crash for refuteRoom
// seconds. A signed record must stay as it is.
func (c *Core) keepAccusable(now time.Time, a *wire.Alive) {
	if excess := refuteRoom - 1 - roomAbove(now, a.Incarnation); excess > 0 && !c.credentialOf(a.Vsn).signed {
		a.Incarnation -= uint32(excess)
	}
}
