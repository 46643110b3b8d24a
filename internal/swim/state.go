package swim

import (
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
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

// handleAlive handles the news that a member is alive at an incarnation.
func (c *Core) handleAlive(now time.Time, a *wire.Alive) {
	m := c.table.find(a.Node)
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
	port := c.portOf(a.Port)
	switch moved := addrPort(a.Addr, port) != m.node.addr(); {
	case moved && !c.sentByMember(now) && !c.sentByClaimant(m, addrPort(a.Addr, port)):
		c.strangersNews(now, a)
	case c.p.Identity.On && m != c.self && !c.screen(now, m, a, moved):
	case moved:
		c.claimedElsewhere(now, m, a, port)
	case m == c.self:
		same := slices.Equal(a.Meta, m.node.Meta) && c.areOwnVersions(a.Vsn)
		if a.Incarnation > m.incarnation || a.Incarnation == m.incarnation && !same {
			c.refute(now, a.Incarnation, "alive", m.node.Name)
		}
	case a.Incarnation > m.incarnation:
		c.alive(now, m, a, port)
	case a.Incarnation == m.incarnation && flagsOf(a.Vsn) != 0:
		c.addFlags(now, m, flagsOf(a.Vsn))
	}
}

// plausible reports whether m can have announced a record. If not, it counts the message as dropped.
func (c *Core) plausible(now time.Time, m *member, a *wire.Alive) bool {
	if badVersions(a.Vsn) {
		c.trace(TraceEvent{Kind: TraceVersion, Node: m.node.Name})
		return false
	}
	if !addrPort(a.Addr, 0).IsValid() || a.Incarnation == 0 || len(a.Meta) > MaxMeta {
		c.dropped(reason.BadRecord)
		return false
	}
	return m != c.self && c.needsNoClock(a.Vsn) || c.reachable(now, a.Incarnation, c.roomFor(m, 0))
}

func (c *Core) addNewcomer(now time.Time, a *wire.Alive) {
	switch {
	case string(a.Node) == c.p.Name:
		return // this node was refused as a member
	case len(a.Vsn) < 6 || badVersions(a.Vsn):
		// Without versions the member could not take part in a push/pull. Other
		// implementations would even refuse this node's table because of it.
		c.trace(TraceEvent{Kind: TraceVersion, Node: string(a.Node[:min(len(a.Node), MaxNameLen)])})
		return
	case a.Incarnation == 0 || !addrPort(a.Addr, 0).IsValid() || len(a.Meta) > MaxMeta || len(a.Node) == 0 || len(a.Node) > MaxNameLen:
		c.dropped(reason.BadRecord)
		return
	case !c.needsNoClock(a.Vsn) && !c.reachable(now, a.Incarnation, 0):
		return
	case c.table.len() >= maxMembers:
		c.dropped(reason.TableFull)
		return
	case !c.sentByMember(now):
		c.strangersNews(now, a)
		return
	case c.p.Identity.On && !c.accepts(now, a):
		return
	case !c.admits(now):
		c.dropped(reason.TooManyNewcomers)
		return
	}
	c.keepAccusable(now, a)
	c.noteReturn(a)
	// c.unknown can serve every newcomer, because alive replaces it at once.
	c.unknown = Record{Node: Node{Name: string(a.Node), State: Dead}}
	m := c.table.insert(&c.unknown, 0, now)
	c.alive(now, m, a, c.portOf(a.Port))
	c.applyEarlyGoodbye(now, m)
	if c.p.Identity.On && wire.HasIdentity(a.Vsn) && !c.keyed(m) {
		c.inquire(now, m)
	}
}

// alive makes m alive, or updates it, as the message says. The caller has checked that
// the message is valid and new.
func (c *Core) alive(now time.Time, m *member, a *wire.Alive, port uint16) {
	old, flags := m.node, flagsOf(a.Vsn)
	metaChanged := !slices.Equal(a.Meta, old.Meta)
	resume := metaChanged && flags&flagWires != 0 && c.brokenWireCounts(now, m, a.Incarnation)
	if m.details().wireBroke {
		m.editDetails(func(r *details) { r.wireBroke = false })
	}
	c.endAlarm(m)
	c.accusationEnded(now, m, false)
	c.endSuspicion(m)
	if c.endDeparture(m) {
		c.trace(TraceEvent{Kind: TraceStays, Node: m.node.Name})
	}
	returned := c.seeksAt(a.Node, addrPort(a.Addr, port)) // then it has answered before
	c.table.setIncarnation(m, a.Incarnation)
	if m.node.State != Alive && m.history().evidence != nil {
		c.note(now, m, Evidence{Kind: EvidenceRefuted, From: m.node.Name, N: int(a.Incarnation)})
	}
	c.trace(TraceEvent{Kind: TraceAlive})
	c.noteKey(m, a.Vsn)
	m.keepForeignVersions(a.Vsn)
	if old.wired() && (old.State != Alive || !metaChanged) {
		c.noteRefutation(now, m)
	}
	if old.State == Alive && !metaChanged && flags == old.flags && port == old.Port && slices.Equal(a.Addr, old.Addr) &&
		(len(a.Vsn) < 6 || slices.Equal(a.Vsn[:6], old.vsn())) {
		c.queueAlive(now, m)
		return // only the incarnation is new, which users do not see
	}
	n := old.withAddr(a.Addr)
	n.State, n.Port, n.flags = Alive, port, flags
	if metaChanged {
		n.Meta = slices.Clone(a.Meta)
	}
	n.SetVersions(a.Vsn)
	moved := n.addr() != old.addr()
	if moved && !c.hosts.isMember {
		c.hosts.lastSender = netip.AddrPort{} // this host may have a member now
	}
	kind, was := NoticeChanged, old
	switch {
	case m.gone():
		kind, was = NoticeJoin, nil // old is not in the users' list, and may be c.unknown
	case metaChanged || moved:
		kind = NoticeUpdate
	}
	if kind == NoticeJoin {
		c.hideIfUnproven(now, m)
	}
	if moved || m.gone() { // another process, or another path to it
		m.rtt = roundTrip{}
		m.editDetails(func(r *details) { r.nackTime = roundTrip{} })
		c.setUnheard(m, c.p.has(mechHeard) && !returned && !c.justStarted(now) && !c.vouchedFor(now, n))
	}
	if !m.details().unheard { // otherwise the news may be forged: see healRound
		c.stopSeeking(n.Name)
	}
	c.table.set(m, n, now)
	switch {
	case old == &c.unknown:
		c.queueUnknown(now, m)
	case kind == NoticeJoin && (old.State == Left || metaChanged):
		c.noteChange(now)
		c.queueNewcomer(now, m, classJoin, false)
	case kind == NoticeJoin:
		c.queueNewcomer(now, m, classAccusation, false)
	case old.State == Alive && metaChanged:
		c.queueUpdate(now, m)
	default:
		c.queueAlive(now, m)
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
	if m == nil || m.gone() {
		return
	}
	if s.Incarnation < m.incarnation {
		if s.Ended {
			c.hurryUpdate(now, m)
		}
		c.oldAccusation(now, m, s.From)
		return
	}
	if len(s.From) > MaxNameLen {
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
	return c.table.find(name)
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
	if a.incarnation < m.incarnation || m.gone() {
		return
	}
	if m == c.self {
		c.refute(now, a.incarnation, "suspect", a.from)
		return
	}
	resume := a.witness && c.brokenWireCounts(now, m, a.incarnation) // the accuser has an update of m that this node lacks
	c.endOldSuspicion(now, m, a.incarnation)
	if m.details().departure != nil {
		return // m is leaving, so its silence proves nothing
	}
	if sp := m.details().suspicion; sp == nil {
		c.table.setIncarnation(m, a.incarnation)
		c.queueSuspect(now, m, a, 0)
		c.beginSuspicion(now, m, a.from).ownProbe = a.ownProbe
	} else if sp.confirm(a.from) {
		if sp.look == nil {
			c.awaitEnd(now, m)
		}
		c.note(now, m, Evidence{Kind: EvidenceConfirmed, From: a.from, N: len(sp.confirmers), D: max(0, sp.deadline().Sub(now))})
		if !sp.declaredDead { // the confirmation would replace the news that m is dead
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
	if incarnation < m.incarnation || incarnation == math.MaxUint32 || m.gone() || !c.accusable(now, m, incarnation) {
		return
	}
	incarnation = c.accusedIncarnation(m, incarnation)
	if r := m.details(); incarnation == m.incarnation && (r.suspicion != nil || r.departure != nil) {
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
	c.table.setIncarnation(m, incarnation)
	c.beginSuspicion(now, m, "")
	if ask {
		c.sendTo(m, c.appendSuspect(c.fx.buf, m))
	}
}

// beginSuspicion makes m suspect. accuser may be empty.
func (c *Core) beginSuspicion(now time.Time, m *member, accuser string) *suspicion {
	c.setUnheard(m, !c.heard(now, m)) // the time without an accusation ends here
	n := m.node.clone()
	n.State = Suspect
	c.notify(NoticeChanged, m, c.table.set(m, n, now))
	c.trace(TraceEvent{Kind: TraceSuspect})
	sp := c.p.newSuspicion(now, accuser, c.table.len())
	if since := c.hearing.deafSince; accuser == c.p.Name && !since.IsZero() {
		sp.start = since // while this node was deaf it accused nobody, but m was silent too
	}
	if c.p.PauseTolerance > 0 && c.p.ProbeInterval > 0 && sp.k > 0 && accuser != c.p.Name {
		c.maybeProbeSuspect(now, m, sp.k)
	}
	if m.details().unheard {
		sp.spared = maxSpared // no last look
	}
	m.editDetails(func(r *details) { r.suspicion = sp })
	sp.timer.Value = m
	c.awaitEnd(now, m)
	kind := EvidenceAccused
	if accuser == "" {
		kind = EvidenceHearsay
	}
	c.note(now, m, Evidence{Kind: kind, From: accuser, D: sp.deadline().Sub(now)})
	if !m.details().unheard {
		c.followUp(now)
	}
	return sp
}

// maybeProbeSuspect probes the suspect m at once, with a probability that makes about
// 2(k+1) members do so, where k confirmations are wanted. It is used with a
// PauseTolerance: then confirmations end the suspicion, and not the passing of time.
func (c *Core) maybeProbeSuspect(now time.Time, m *member, k int) {
	if m.details().probe == nil && c.rng.IntN(max(1, c.table.live())) < 2*(k+1) {
		c.startProbe(now, m)
	}
}

// endOldSuspicion ends m's suspicion and its goodbye if a message names a higher
// incarnation: m has refuted, and this node has missed it. An accusation of the new
// incarnation then begins a new suspicion. It must not confirm the old one, which may be
// almost over.
func (c *Core) endOldSuspicion(now time.Time, m *member, incarnation uint32) {
	if incarnation <= m.incarnation {
		return
	}
	c.endAlarm(m)
	c.endDeparture(m)
	c.accusationEnded(now, m, false)
	c.endSuspicion(m)
}

func (c *Core) endSuspicion(m *member) {
	sp := m.details().suspicion
	if sp == nil {
		return
	}
	if sp.look != nil {
		c.endLastLook(sp.look)
	}
	c.timers.Remove(&sp.timer)
	m.editDetails(func(r *details) { r.suspicion = nil })
}

// bury declares m dead, which is suspect. crashed says that witnesses have seen its process end.
func (c *Core) bury(now time.Time, m *member, crashed bool) {
	sp := m.details().suspicion
	if crashed {
		c.reportCrash(now, m)
	} else if !sp.declaredDead {
		c.note(now, m, Evidence{Kind: EvidenceExpired, N: len(sp.confirmers)})
		c.trace(TraceEvent{Kind: TraceSuspicionFail, Node: m.node.Name, N: len(sp.confirmers), Wanted: sp.k})
	}
	if !sp.declaredDead {
		c.queueDead(now, m, c.p.Name)
	}
	if a := c.alarmAbout(m); a != nil && a.broken {
		m.editDetails(func(r *details) { r.wireBroke = true })
	}
	c.endAlarm(m)
	c.accusationEnded(now, m, true)
	c.endSuspicion(m)
	c.markGone(now, m, Dead)
	c.countDeath(now, m.node.Name, crashed && sp.refused)
	c.noteQuickVerdict(now, m, sp)
	if l := c.lostNamed(m.node.Name); l != nil {
		l.crashed = crashed
	}
	c.nameIsFree(now, m)
}

// handleDead handles the news that a member is dead, or has left if it says so itself.
func (c *Core) handleDead(now time.Time, d *wire.Dead) {
	m := c.accused(d.Node)
	if m == nil {
		if slices.Equal(d.From, d.Node) && !c.merging {
			c.keepEarlyGoodbye(now, d)
		}
		return
	}
	if d.Incarnation < m.incarnation {
		c.oldAccusation(now, m, d.From)
		return
	}
	if d.Incarnation == math.MaxUint32 && m.incarnation != math.MaxUint32 {
		c.dropped(reason.Incarnation)
		return
	}
	if len(d.From) > MaxNameLen {
		c.dropped(reason.BadAccusation)
		return
	}
	switch goodbye := c.keyed(m) && slices.Equal(d.From, d.Node); {
	case goodbye && c.hasSigned(m, d):
		c.signedGoodbye(now, m, d)
	case goodbye && c.p.Identity.Require:
		c.suspectByMerge(now, m, d.Incarnation) // m may have crashed, and a liar says that it has left
	case c.accusable(now, m, d.Incarnation):
		c.dead(now, m, c.accusedIncarnation(m, d.Incarnation), string(d.From))
	}
}

// dead handles the news that m is dead, or has left if m itself says so. A live member
// is asked first. This node refutes news about itself.
func (c *Core) dead(now time.Time, m *member, incarnation uint32, from string) {
	if m == c.self {
		if !c.leaving {
			c.refute(now, incarnation, "dead", from)
		}
		return
	}
	if m.gone() {
		c.deadAgain(now, m, incarnation, from)
		return
	}
	switch {
	case m.details().departure != nil && incarnation <= m.incarnation:
		// m is leaving, and this is no news.
	case from == m.node.Name:
		c.hearGoodbye(now, m, incarnation)
	case now.Sub(m.history().lookedAt) < c.p.shortestAckTimeout():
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
// spared only maxSpared times.
func (c *Core) declaredDead(now time.Time, m *member, incarnation uint32, from string) {
	sp := m.details().suspicion
	if sp != nil && sp.declaredDead && incarnation <= m.incarnation {
		return
	}
	c.table.setIncarnation(m, incarnation)
	c.queueDead(now, m, from)
	if sp == nil {
		sp = c.beginSuspicion(now, m, from)
	}
	sp.declaredDead, sp.declaredBy = true, from
	c.note(now, m, Evidence{Kind: EvidenceDeclared, From: from})
	if m.details().unheard {
		sp.max = sp.min
		c.awaitEnd(now, m)
	} else if !c.startLastLook(now, m) {
		c.bury(now, m, false)
	}
}

// markGone makes m, which was alive or suspect, dead or left.
func (c *Core) markGone(now time.Time, m *member, state State) {
	n := m.node.clone()
	n.State = state
	was := c.table.set(m, n, now)
	kind := EvidenceDead
	if state == Left {
		kind = EvidenceLeft
	}
	c.note(now, m, Evidence{Kind: kind})
	if !m.details().hidden { // otherwise users were never told that m had joined
		why := c.explanation(now, m)
		c.fx.Notices = append(c.fx.Notices, Notice{Kind: NoticeLeave, Node: n, Was: was, Why: &why})
	}
	m.editDetails(func(r *details) { r.hidden = false })
	c.trace(TraceEvent{Kind: TraceDead})
	if state == Left {
		c.forgive(n.Name)
	} else if !m.details().unheard {
		c.seek(now, m)
	}
	c.watchedGone(now, m)
	c.memberGone(now, m)
	c.armReaper(now)
}

// deadAgain handles further news about a member that is gone. It keeps the higher
// incarnation, so that older alive messages cannot bring m back, and corrects dead to
// left. The time of death does not change.
func (c *Core) deadAgain(now time.Time, m *member, incarnation uint32, from string) {
	upgraded := from == m.node.Name && m.node.State == Dead
	if !upgraded && incarnation == m.incarnation {
		return
	}
	c.table.setIncarnation(m, incarnation)
	if upgraded {
		since, n := m.since, m.node.clone()
		n.State = Left
		was := c.table.set(m, n, now)
		m.since = since
		c.forgive(n.Name)
		c.notify(NoticeChanged, m, was)
	}
	c.queueDead(now, m, from)
	if upgraded {
		c.nameIsFree(now, m)
	}
}

func (c *Core) armReaper(now time.Time) {
	if !c.reapTimer.Scheduled() {
		c.timers.Set(now, &c.reapTimer, now.Add(c.p.GossipToDead+time.Nanosecond))
	}
}

// reap removes the members that have been gone for longer than GossipToTheDeadTime. It
// never removes this node. The next call is due when the next member is, but at least a
// second later, so that many departures together renumber the table only a few times.
func (c *Core) reap(now time.Time) {
	longest := time.Duration(-1) // how long a member that stays has been gone
	c.table.removeGone(func(m *member) bool {
		if m == c.self {
			return false
		}
		age := c.table.stateAge(now, m)
		if age > c.p.GossipToDead && c.claimOf(m) == nil { // a claim to the name is due as well
			c.gossip.drop(m) // if the name returns, it is another member
			c.hosts.lastSender = netip.AddrPort{}
			c.forgetFormer(m)
			c.digGrave(now, m)
			c.setUnheard(m, false)
			return true
		}
		longest = max(longest, age)
		return false
	})
	c.explained = slices.DeleteFunc(c.explained, func(m *member) bool { return c.table.named(m.node.Name) != m })
	if longest >= 0 {
		due := now.Add(c.p.GossipToDead + time.Nanosecond - longest)
		if soonest := now.Add(min(time.Second, c.p.GossipToDead)); due.Before(soonest) {
			due = soonest
		}
		c.timers.Set(now, &c.reapTimer, due)
	}
}

// portOf returns the port in a message, or BindPort if that port is 0.
func (c *Core) portOf(port uint16) uint16 {
	if port == 0 {
		return c.p.BindPort
	}
	return port
}

func (c *Core) dropped(why reason.Reason) { c.trace(TraceEvent{Kind: TraceDropped, Reason: why}) }
