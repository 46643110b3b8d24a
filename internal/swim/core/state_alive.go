package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file handles the message that a member is alive.

// handleAlive handles the message that a member is alive at an incarnation.
//
// Any node may pass on a refutation, so without identities forged ones keep a crashed member
// listed. Forged protocol versions can stay until the next push/pull with that member.
func (c *Core) handleAlive(now time.Time, a *wire.Alive) {
	m := c.table.Find(a.Node)
	if m == nil {
		c.addNewMember(now, a)
		return
	}
	if m == c.self && c.leaving {
		return
	}
	if !c.plausible(now, m, a) {
		return
	}
	if m != c.self {
		c.reconcile.Stale.HeardOf(m.Name())
		c.keepSuspectable(now, a)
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
	return exemptFromLimit || c.recordInRange(now, a, c.roomFor(m, 0))
}

func (c *Core) addNewMember(now time.Time, a *wire.Alive) {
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
	case !c.credentialOf(a.Vsn).needsNoClock(c.p.Identity) && !c.recordInRange(now, a, 0):
		return
	case c.table.Len() >= swim.MaxMembers:
		c.dropped(reason.TableFull)
		return
	case !c.gate.SentByMember(now):
		c.updateFromNonMember(now, a)
		return
	case c.p.Identity.On && !c.accepts(now, a):
		return
	case !(c.merge.running && c.merge.origin.asked) && !c.gate.AdmitNewMember(now, c.merge.running):
		c.dropped(reason.TooManyNewcomers)
		return
	}
	c.keepSuspectable(now, a)
	c.reconcile.ObserveReturn(a)
	// c.unknown can serve every newcomer, because alive replaces it at once.
	c.unknown = swim.Record{Node: swim.Node{Name: string(a.Node), State: swim.Dead}}
	m := c.table.Insert(&c.unknown, 0, now)
	c.alive(now, m, a, c.p.PortOf(a.Port))
	c.applyEarlyLeave(now, m)
	if c.p.Identity.On && wire.HasIdentity(a.Vsn) && !c.keyed(m) {
		c.queryRecord(now, m)
	}
}

// alive makes m alive, or updates it, as the message says. The caller has checked that
// the message is valid and new.
func (c *Core) alive(now time.Time, m *member, a *wire.Alive, port uint16) {
	old := m.Record()
	flags := swim.FlagsOf(a.Vsn)
	metaChanged := !slices.Equal(a.Meta, old.Meta)
	resume := metaChanged && flags&swim.FlagWires != 0 && c.brokenConnApplies(now, m, a.Incarnation)
	c.endChecks(now, m)
	returned := c.heal.ReconnectsAt(a.Node, swim.AddrPort(a.Addr, port)) // then it has answered before
	c.takeIncarnation(now, m, a)
	if old.AcceptsWires() && (old.State != swim.Alive || !metaChanged) {
		c.wires.recordRefutation(now, m)
	}
	sameStatus := old.State == swim.Alive && !metaChanged && flags == old.Flags
	if sameStatus && sameAddressAndVersions(old, a, port) {
		c.queueAlive(now, m)
		return // only the incarnation is new, which users do not see
	}

	// The new record, and what it means for users.
	record := old.WithAddr(a.Addr)
	record.State = swim.Alive
	record.Port = port
	record.Flags = flags
	if metaChanged {
		record.Meta = slices.Clone(a.Meta)
	}
	record.SetVersions(a.Vsn)
	moved := record.AddrPort() != old.AddrPort()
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

	// The other parts learn of the change while the table still has the old record.
	if kind == swim.NoticeJoin {
		c.heal.Joined(now, record.Name)
		c.loss.Joins(now, m, record.AddrPort(), c.merge.running)
		c.setLossTimer(now)
		c.hideIfUnproven(now, m)
	}
	if moved || m.Gone() { // another process, or another path to it
		c.forgetPath(now, m, record, returned)
	}
	if !detailsOf(m).unverified { // otherwise the update may be forged: see healRound
		c.heal.Found(record.Name)
	}

	c.table.Set(m, record, now)
	c.queueChangedRecord(now, m, old, kind, metaChanged)
	if moved && was != nil {
		// Many programs ignore updates, because in hashicorp/memberlist an address changes only between a leave and a join.
		c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceMoved})
		c.notifyLeave(now, m, asDead(was), was)
		kind, was = swim.NoticeJoin, nil
	}
	c.notify(kind, m, was)
	c.probeNewMember(now, m)
	if resume && !moved {
		c.resumeCrashCheck(now, m)
	}
}

// endChecks ends whatever doubts that m is alive: a broken wire, a crash check, a suspicion and a
// leave check.
func (c *Core) endChecks(now time.Time, m *member) {
	if detailsOf(m).connBroke {
		editDetails(m, func(r details) details { r.connBroke = false; return r })
	}
	c.endCrashCheck(m)
	c.suspicionEnded(now, m, false)
	c.endSuspicion(m)
	if c.endLeaveCheck(m) {
		c.trace(swim.TraceEvent{Kind: swim.TraceStays, Node: m.Name()})
	}
}

// takeIncarnation stores the incarnation of an alive message with its key and foreign versions,
// and notes the refutation. It leaves m's record as it is.
func (c *Core) takeIncarnation(now time.Time, m *member, a *wire.Alive) {
	c.table.SetIncarnation(m, a.Incarnation)
	if m.State() != swim.Alive && historyOf(m).evidence != nil {
		c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceRefuted, From: m.Name(), N: int(a.Incarnation)})
	}
	c.trace(swim.TraceEvent{Kind: swim.TraceAlive})
	c.loss.Refuted(now, m)
	c.setLossTimer(now)
	c.observeKey(m, a.Vsn)
	keepForeignVersions(m, a.Vsn)
}

// sameAddressAndVersions reports whether a message leaves the address and the versions of a record
// as they are.
func sameAddressAndVersions(old *swim.Record, a *wire.Alive, port uint16) bool {
	sameAddress := port == old.Port && slices.Equal(a.Addr, old.Addr)
	hasVersions := len(a.Vsn) >= 6
	return sameAddress && (!hasVersions || slices.Equal(a.Vsn[:6], old.Vsn()))
}

// forgetPath forgets the round trips to m, and decides anew whether m counts as heard. n is the
// record that m is about to get. returned says that m has answered at that address before.
func (c *Core) forgetPath(now time.Time, m *member, n *swim.Record, returned bool) {
	m.RTT = table.RoundTrip{}
	editDetails(m, func(r details) details { r.nackTime = table.RoundTrip{}; return r })
	needsProof := c.p.Has(swim.MechHeard) && !returned && !c.justStarted(now)
	c.setUnverified(m, needsProof && !c.verifiedByMerge(now, n))
}

// queueChangedRecord queues the record that has replaced old, in the class that suits the change.
func (c *Core) queueChangedRecord(now time.Time, m *member, old *swim.Record, kind swim.NoticeKind, metaChanged bool) {
	switch {
	case old == &c.unknown:
		c.queueUnknown(now, m)
	case kind == swim.NoticeJoin && (old.State == swim.Left || metaChanged):
		c.countChange(now)
		c.queueNewMember(now, m, gossip.Join, false)
	case kind == swim.NoticeJoin:
		c.queueNewMember(now, m, gossip.Suspicion, false)
	case old.State == swim.Alive && metaChanged:
		c.queueMetaChange(now, m)
	default:
		c.queueAlive(now, m)
	}
}
