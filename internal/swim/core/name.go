package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// When a second address claims the name of a member, either
// two nodes have been given the same name, or the member has crashed and come back at
// another address. This node remembers the claim and probes the member at the address that
// it knows. The failure detector then decides as usual:
//
//	alive b at 10.0.0.20 ─► probe b at 10.0.0.2 ─┬─ ack, or refutation ► conflict: b stays
//	                                             └─ suspect ─► dead ───► b is at 10.0.0.20
//
// So a member that only pauses keeps its name, and a claimant waits as long as a death takes. Then two steps
// follow, each one GossipInterval long:
//
//   - The update about the death spreads. Otherwise the message that the name has moved would replace
//     it in the gossip, and would not convince members that still believe the owner alive.
//   - The claimant is told of the death, and announces itself again. So the name goes to a
//     claimant that lives, and not to one that has crashed meanwhile.
//
// A newer claim that arrives after the death gets the name at once. So does any claim to the
// name of a member that has left. With DeadNodeReclaimTime the name of a dead member is free
// only after that time.
//
// The former owner may have been cut off, and not dead. So it is asked for some minutes
// whether it is back. If it is, the name returns to it.

const (
	// maxClaims is how many claims are remembered at the same time, each of at most
	// 1,600 bytes, and claimLife for how long. A node that has moved repeats its claim with
	// its push/pulls.
	maxClaims = 256
	claimLife = 2 * time.Minute

	// conflictPause is how long further claims are ignored after the owner has answered, unless
	// the owner is suspect or leaves.
	conflictPause = 30 * time.Second
)

// claim is the newest claim to the name of a member that is alive or suspect, or dead while
// its name is reserved.
type claim struct {
	member *member
	alive  wire.Alive                  // its bytes are a copy; Port is set
	told   bool                        // the claimant was told that the member is dead
	timer  deadline.Item[timerHandler] // when the name is free or, while the member lives, the end of claimLife
}

// claimedElsewhere handles an alive message for m from another address than the known one.
func (c *Core) claimedElsewhere(now time.Time, m *member, a *wire.Alive, port uint16) {
	old := oldAddressCheckAt(m, swim.AddrPort(a.Addr, port))
	byFormer := old != nil
	switch {
	case m == c.self:
		c.conflictCheck.handleClaim(c, now, a, port)
	case byFormer && !c.supersedes(a, m):
		// an old update from the time before the name moved
	case byFormer && !old.left && (old.key == nil || c.credentialOf(a.Vsn).signedBy(old.key)):
		old.handleClaim(c, now, a, port)
	case c.reclaimable(now, m):
		c.moveName(now, m, a, port)
	case !c.p.Has(swim.MechClaim):
		c.conflict(m, a, port)
	case m.State() == swim.Dead && c.p.Reclaim > 0:
		c.conflict(m, a, port)
		if cl := c.rememberClaim(now, m, a, port); cl != nil {
			cl.reserve(c, now, c.p.Reclaim)
		}
	case !m.Gone():
		mayBeGone := m.State() == swim.Suspect || detailsOf(m).leaveCheck != nil
		first := c.claims.of(m) == nil
		if (mayBeGone || now.Sub(historyOf(m).answered) >= conflictPause) && c.rememberClaim(now, m, a, port) != nil {
			c.checkOwner(now, m, a, port, first)
		}
	case a.Incarnation > m.Incarnation():
		c.moveName(now, m, a, port)
	}
}

// reclaimable reports whether m's name is free for any incarnation: if m has left, or if
// Reclaim is set and m has been dead for longer.
func (c *Core) reclaimable(now time.Time, m *member) bool {
	if m.State() == swim.Left {
		return true
	}
	return m.State() == swim.Dead && c.p.Reclaim > 0 && c.table.StateAge(now, m) > c.p.Reclaim
}

// rememberClaim returns the claim to m's name, which is a new one or has been updated. It
// returns nil if there are too many claims.
func (c *Core) rememberClaim(now time.Time, m *member, a *wire.Alive, port uint16) *claim {
	cl := c.claims.of(m)
	if cl == nil {
		if len(c.claims) == maxClaims {
			return nil
		}
		cl = &claim{member: m}
		cl.timer.Value = cl
		c.claims = append(c.claims, cl)
	}
	if a.Incarnation >= cl.alive.Incarnation {
		cl.alive = cloneAlive(a, port)
	}
	c.timers.Set(now, &cl.timer, now.Add(claimLife))
	return cl
}

// checkOwner probes m, whose name is claimed, unless a probe, this node's accusation or a leave message will decide anyway.
// The first claim begins an unanswered probe anew if poor health has made it long.
func (c *Core) checkOwner(now time.Time, m *member, a *wire.Alive, port uint16, first bool) {
	switch r := detailsOf(m); {
	case r.suspicion != nil && r.suspicion.accusedBy(c.p.Name):
		if r.suspicion.finalProbe == nil {
			c.awaitEnd(now, m) // the claim shortens the suspicion
		}
	case r.leaveCheck != nil:
	case r.probe != nil:
		if p := r.probe; first && c.p.ProbeInterval > 0 && !p.streamAnswered && p.deadline.Sub(now) > c.probeTime(now, m) {
			p.giveUp(c)
			p.end(c, now, 0)
			c.startProbe(now, m)
		}
	case c.p.ProbeInterval > 0:
		c.startProbe(now, m)
	default:
		c.conflict(m, a, port)
	}
}

// cloneAlive copies a claim out of a borrowed message.
func cloneAlive(a *wire.Alive, port uint16) wire.Alive {
	c := *a
	c.Port = port
	c.Node, c.Addr, c.Meta, c.Vsn = slices.Clone(a.Node), slices.Clone(a.Addr), slices.Clone(a.Meta), slices.Clone(a.Vsn)
	return c
}

// claims are the claims to the names of members, maxClaims at most.
type claims []*claim

// of returns the claim to m's name, or nil if there is none.
func (all claims) of(m *member) *claim {
	if i := slices.IndexFunc(all, func(cl *claim) bool { return cl.member == m }); i >= 0 {
		return all[i]
	}
	return nil
}

// sentByClaimant reports whether a claim to m's name for that address is known already, and the message that is
// being handled comes from there.
func (c *Core) sentByClaimant(m *member, at netip.AddrPort) bool {
	cl := c.claims.of(m)
	return cl != nil && c.gate.Sender() == at && swim.AddrPort(cl.alive.Addr, cl.alive.Port) == at
}

func (cl *claim) forget(c *Core) {
	c.timers.Remove(&cl.timer)
	c.claims = slices.DeleteFunc(c.claims, func(other *claim) bool { return other == cl })
}

// reserve lets a claim wait until its member has been dead for that time, or is forgotten.
func (cl *claim) reserve(c *Core, now time.Time, dead time.Duration) {
	wait := min(dead, c.p.GossipToDead) - c.table.StateAge(now, cl.member)
	c.timers.Set(now, &cl.timer, now.Add(wait))
}

// onTimer handles the end of a claim: the name is free, or the claim is too old. Unless
// Reclaim is set, the claimant is told first that the member is dead.
func (cl *claim) onTimer(c *Core, now time.Time) {
	m := cl.member
	if m.State() == swim.Dead && c.p.Reclaim <= 0 && !cl.told && c.table.StateAge(now, m) < c.p.GossipToDead {
		cl.told = true
		c.tellClaimant(m, swim.AddrPort(cl.alive.Addr, cl.alive.Port))
		cl.reserve(c, now, 2*c.p.GossipInterval)
		return
	}
	cl.forget(c)
	if m.Gone() && (c.p.Reclaim > 0 || cl.alive.Incarnation > m.Incarnation()) {
		c.moveName(now, m, &cl.alive, cl.alive.Port)
	}
}

// tellClaimant tells the node at that address that m is dead. If it lives, it announces itself in the ack
// of the ping behind that. Its gossip may reach nobody, because its table may be full of old addresses.
func (c *Core) tellClaimant(m *member, at netip.AddrPort) {
	c.fx.Send(swim.Endpoint{Addr: at, Name: m.Name()}, appendDead(c.fx.Buf, m, c.p.Name))
	c.fx.Attach(c.appendPing(c.fx.Buf, c.pings.newSeq(), m.Name()))
}

// ownerAnswered ends a claim to m's name because m has answered: two nodes have the name.
// It tells m about the other one, because the operator of m should know.
func (c *Core) ownerAnswered(now time.Time, m *member) {
	cl := c.claims.of(m)
	if cl == nil {
		return
	}
	cl.forget(c)
	h := editHistory(m)
	h.answered, h.claimant = now, swim.AddrPort(cl.alive.Addr, cl.alive.Port)
	c.conflict(m, &cl.alive, cl.alive.Port)
	c.sendTo(m, cl.alive.Append(c.fx.Buf))
}

// nameIsFree gives the name of m, which has just died or left, to the node that claims it. If
// m has died, the update about that has to spread first. A node whose claim has failed earlier is told, so
// that it claims the name again: it may be the replacement of m.
func (c *Core) nameIsFree(now time.Time, m *member) {
	cl := c.claims.of(m)
	if cl == nil {
		if at := historyOf(m).claimant; at.IsValid() {
			editHistory(m).claimant = netip.AddrPort{}
			c.tellClaimant(m, at)
		}
		return
	}
	if m.State() == swim.Left {
		c.moveName(now, m, &cl.alive, cl.alive.Port)
		return
	}
	cl.reserve(c, now, max(c.p.Reclaim, c.p.GossipInterval))
}

// moveName gives the name of m, which is dead or has left, to the node at another address.
func (c *Core) moveName(now time.Time, m *member, a *wire.Alive, port uint16) {
	f := &oldAddressCheck{member: m, node: &m.Record().Node, left: m.State() == swim.Left, key: c.KeyOf(m.Name())}
	c.replace(now, m, a, port)
	f.timer.Value = f
	h := editHistory(m)
	h.oldAddressCheck, h.answered, h.claimant = f, time.Time{}, netip.AddrPort{}
	c.timers.Set(now, &f.timer, now.Add(oldAddressPause))
}

// replace makes a record m's, whatever incarnation and address m has had, and ends all claims to the name.
func (c *Core) replace(now time.Time, m *member, a *wire.Alive, port uint16) {
	if to := swim.AddrPort(a.Addr, port); to != m.Addr() {
		c.traceMove(m, m.Addr(), to)
	}
	c.endOldAddressCheck(m)
	if cl := c.claims.of(m); cl != nil {
		cl.forget(c)
	}
	c.alive(now, m, a, port)
}

func (c *Core) traceMove(m *member, from, to netip.AddrPort) {
	c.trace(swim.TraceEvent{Kind: swim.TraceReclaimed, Node: m.Name(), From: from.String(), To: to.String()})
}

// oldAddressCheck is the node that had a name before the name moved.
type oldAddressCheck struct {
	acksOnly
	ping
	member *member // the present owner
	node   *swim.Node
	key    []byte      // its public key, or nil; the address may belong to a liar by now
	left   bool        // it gave the name up, so it is not asked, and has no better claim than others
	asked  int         // how often it was due to be asked
	pinged time.Time   // when the last ping to it was sent
	claim  *wire.Alive // its claim to the name, or nil
}

const (
	// A former owner is asked oldAddressRounds times whether it is back. The first pause is
	// oldAddressPause, and each further one twice as long: after 5 s, 15 s, 35 s, ... 315 s.
	oldAddressPause  = 5 * time.Second
	oldAddressRounds = 6

	// oldAddressCheckers is how many members, on average, ask it each time.
	oldAddressCheckers = 3
)

// oldAddressCheckAt returns the former owner of m's name if it had that address, or nil.
func oldAddressCheckAt(m *member, at netip.AddrPort) *oldAddressCheck {
	if f := historyOf(m).oldAddressCheck; f != nil && f.node.AddrPort() == at {
		return f
	}
	return nil
}

// onTimer asks the former owner again, or forgets it.
func (f *oldAddressCheck) onTimer(c *Core, now time.Time) {
	if f.asked == oldAddressRounds {
		c.endOldAddressCheck(f.member)
		return
	}
	f.asked++
	c.timers.Set(now, &f.timer, now.Add(oldAddressPause<<f.asked))
	if !f.left && c.rng.IntN(max(1, c.table.Live())) < oldAddressCheckers {
		f.send(c, now)
	}
}

// send pings the former owner by its name, because the address may belong to another
// node by now.
func (f *oldAddressCheck) send(c *Core, now time.Time) {
	c.begin(&f.ping, f)
	f.pinged = now
	c.sendPing(f.node, f.seq)
}

// handleClaim handles the former owner's claim to the name. A forged claim must not take
// the name from the present owner, so the former owner has to answer a ping.
func (f *oldAddressCheck) handleClaim(c *Core, now time.Time, a *wire.Alive, port uint16) {
	if f.claim == nil || a.Incarnation > f.claim.Incarnation {
		cloned := cloneAlive(a, port)
		f.claim = &cloned
	}
	if c.awaited[f.seq] != f || now.Sub(f.pinged) >= c.p.ProbeTimeout {
		f.send(c, now)
	}
}

// onAck handles an ack of the former owner. If it has not claimed the name yet, it
// may not know that it was declared dead. This node tells it, and it refutes.
func (f *oldAddressCheck) onAck(c *Core, now time.Time, in *swim.Message) {
	c.awaited.forget(in.Ack.SeqNo, f)
	m, a := f.member, f.claim
	if a == nil || !c.supersedes(a, m) {
		c.fx.SendToNode(f.node, appendDead(c.fx.Buf, m, c.p.Name))
		return
	}
	c.traceMove(m, m.Addr(), f.node.AddrPort())
	c.endOldAddressCheck(m)
	c.alive(now, m, a, a.Port)
}

func (c *Core) endOldAddressCheck(m *member) {
	f := historyOf(m).oldAddressCheck
	if f == nil {
		return
	}
	c.end(&f.ping, f)
	editHistory(m).oldAddressCheck = nil
}

// conflict tells users that a second address claims m's name.
func (c *Core) conflict(m *member, a *wire.Alive, port uint16) {
	other := &swim.Node{Name: m.Name(), Addr: slices.Clone(a.Addr), Port: port, Meta: slices.Clone(a.Meta)}
	c.fx.Notices = append(c.fx.Notices, swim.Notice{Kind: swim.NoticeConflict, Node: m.Record(), Other: other})
	c.trace(swim.TraceEvent{Kind: swim.TraceConflict, Node: m.Name(),
		From: m.Record().Address(), To: other.Address(), N: int(m.State())})
}

// conflictCheck is another node with the name of this node. This node learns of it when it reads a
// table that lists the other one, or when a member that has heard of both tells it.
//
// It may also be this node itself, before it was restarted at another address. So this
// node raises its incarnation, to make its own record the newer one, and pings the other
// address. Only an answer proves that there are two nodes.
type conflictCheck struct {
	acksOnly
	node     *swim.Node // what it says about itself; nil if there was no claim
	seq      uint32     // of the last ping to it
	pinged   time.Time  // when that was sent
	answered bool
	listed   bool // the members list it under the name, and not this node, as far as this node knows

	listedSelf time.Time // when a member last pinged this node
}

// handleClaim handles an alive message that has this node's name and another address.
func (r *conflictCheck) handleClaim(c *Core, now time.Time, a *wire.Alive, port uint16) {
	if a.Incarnation >= c.incarnation && !(r.answered && r.listed) {
		c.renew(a.Incarnation)
		c.announce(now)
	}
	if id := c.p.Identity; id.Require && id.Authority && c.credentialOf(a.Vsn).until == 0 {
		return // no member would list that node
	}
	pause := c.p.ProbeTimeout
	if r.answered {
		pause = conflictPause
	}
	if r.node != nil && now.Sub(r.pinged) < pause {
		return
	}
	claimed, at := cloneAlive(a, port), swim.AddrPort(a.Addr, port)
	c.awaited.forget(r.seq, r)
	r.answered = r.answered && r.node.AddrPort() == at
	r.node = &swim.Node{Name: c.p.Name, Addr: claimed.Addr, Port: port, Meta: claimed.Meta}
	r.node.SetVersions(a.Vsn)
	r.seq, r.pinged = c.awaitAck(r), now
	// The ping has no source address, so the answer goes to where the ping comes from. It has a source
	// name, because a node with RequireNodeNames cannot answer otherwise.
	ping := wire.Ping{SeqNo: r.seq, Node: wire.Bytes(c.p.Name), SourceNode: wire.Bytes(c.p.Name)}
	c.fx.Send(swim.Endpoint{Addr: at, Name: c.p.Name}, ping.Append(c.fx.Buf))
}

// onAck handles the proof that another node has this node's name. Users are told
// which of the two the members list.
func (r *conflictCheck) onAck(c *Core, _ time.Time, in *swim.Message) {
	c.awaited.forget(in.Ack.SeqNo, r)
	r.answered = true
	if c.leaving {
		return
	}
	self, other := c.self.Record(), r.node
	if !r.listed {
		c.conflict(c.self, &wire.Alive{Addr: other.Addr, Meta: other.Meta}, other.Port)
		return
	}
	c.fx.Notices = append(c.fx.Notices, swim.Notice{Kind: swim.NoticeConflict, Node: &swim.Record{Node: *other}, Other: &self.Node})
	c.trace(swim.TraceEvent{Kind: swim.TraceNameTaken, Node: c.p.Name, From: other.Address()})
}

// NameOwner returns the node that the members list under the name of this node, or nil if
// no other node has the name, as far as this node knows.
func (c *Core) NameOwner() *swim.Node {
	if c.conflictCheck.answered && c.conflictCheck.listed {
		return c.conflictCheck.node
	}
	return nil
}

// ReadOwnName learns from a table that this node has asked for whether the members list
// another node under this node's name. from is the address of the node that sent the table.
// What the other node says about itself counts only if this node knows no other member.
//
// A single table may be wrong: when a name returns to its former owner, members that have
// joined meanwhile go on with the other node. So the table does not count while members
// ping this node.
func (c *Core) ReadOwnName(now time.Time, from netip.AddrPort, table []wire.NodeState) {
	if c.self == nil || now.Sub(c.conflictCheck.listedSelf) < pingedLately*c.p.ProbeInterval {
		return
	}
	for i := range table {
		r := &table[i]
		if string(r.Name) != c.p.Name {
			continue
		}
		ownCertificateWins := c.credentialOf(r.Vsn).signed && c.outlasts(r.Vsn)
		if ownCertificateWins {
			continue
		}
		at := swim.AddrPort(r.Addr, c.p.PortOf(r.Port))
		if at != c.self.Addr() && (at != from || c.table.Live() == 1) {
			c.conflictCheck.listed = true
		}
	}
}

// pingedLately is for how many ProbeIntervals a ping shows that the members list this node.
// In each interval about one member pings it.
const pingedLately = 5

// pingedByMember notes that a member has pinged this node, so that member lists it.
func (c *Core) pingedByMember(now time.Time) {
	c.conflictCheck.listedSelf, c.conflictCheck.listed = now, false
}

func (f *oldAddressCheck) count(*waits, uint32) {}

func (r *conflictCheck) count(*waits, uint32) {}
