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
	// 1,600 bytes, and claimTTL for how long. A node that has moved repeats its claim with
	// its push/pulls.
	maxClaims = 256
	claimTTL  = 2 * time.Minute

	// conflictInterval is how long further claims are ignored after the owner has answered, unless
	// the owner is suspect or leaves.
	conflictInterval = 30 * time.Second
)

// claim is the newest claim to the name of a member that is alive or suspect, or dead while
// its name is reserved.
type claim struct {
	member   *member
	alive    wire.Alive                  // its bytes are a copy; Port is set
	notified bool                        // the claimant was told that the member is dead
	timer    deadline.Item[timerHandler] // when the name is free or, while the member lives, the end of claimTTL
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
	case byFormer && !old.left && old.keyAllows(c, a):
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
		if (mayBeGone || now.Sub(historyOf(m).answered) >= conflictInterval) && c.rememberClaim(now, m, a, port) != nil {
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
	c.timers.Set(now, &cl.timer, now.Add(claimTTL))
	return cl
}

// keyAllows reports whether the former owner had no key, or has signed the record with it.
func (f *oldAddressCheck) keyAllows(c *Core, a *wire.Alive) bool {
	return f.key == nil || c.credentialOf(a.Vsn).signedBy(f.key)
}

// checkOwner probes m, whose name is claimed, unless a probe, this node's accusation or a leave message will decide anyway.
// The first claim begins an unanswered probe anew if poor health has made it long.
func (c *Core) checkOwner(now time.Time, m *member, a *wire.Alive, port uint16, first bool) {
	switch r := detailsOf(m); {
	case r.suspicion != nil && r.suspicion.suspectedBy(c.p.Name):
		if r.suspicion.finalProbe == nil {
			c.setSuspicionTimer(now, m) // the claim shortens the suspicion
		}
	case r.leaveCheck != nil:
	case r.probe != nil:
		p := r.probe
		mayRestart := first && c.p.ProbeInterval > 0 && !p.streamAnswered
		if mayRestart && p.deadline.Sub(now) > c.probeTime(now, m) {
			p.rememberUnacked(c)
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
	c.Node = slices.Clone(a.Node)
	c.Addr = slices.Clone(a.Addr)
	c.Meta = slices.Clone(a.Meta)
	c.Vsn = slices.Clone(a.Vsn)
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
	recentlyDead := m.State() == swim.Dead && c.table.StateAge(now, m) < c.p.GossipToDead
	if recentlyDead && c.p.Reclaim <= 0 && !cl.notified {
		cl.notified = true
		c.sendDeadToClaimant(m, swim.AddrPort(cl.alive.Addr, cl.alive.Port))
		cl.reserve(c, now, 2*c.p.GossipInterval)
		return
	}
	cl.forget(c)
	if m.Gone() && (c.p.Reclaim > 0 || cl.alive.Incarnation > m.Incarnation()) {
		c.moveName(now, m, &cl.alive, cl.alive.Port)
	}
}

// sendDeadToClaimant tells the node at that address that m is dead. If it lives, it announces itself in the ack
// of the ping behind that. Its gossip may reach nobody, because its table may be full of old addresses.
func (c *Core) sendDeadToClaimant(m *member, at netip.AddrPort) {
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
	h.answered = now
	h.claimant = swim.AddrPort(cl.alive.Addr, cl.alive.Port)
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
			c.sendDeadToClaimant(m, at)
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
	h.oldAddressCheck = f
	h.answered = time.Time{}
	h.claimant = netip.AddrPort{}
	c.timers.Set(now, &f.timer, now.Add(oldAddressDelay))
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

// conflict tells users that a second address claims m's name.
func (c *Core) conflict(m *member, a *wire.Alive, port uint16) {
	other := &swim.Node{Name: m.Name(), Addr: slices.Clone(a.Addr), Port: port, Meta: slices.Clone(a.Meta)}
	c.fx.Notices = append(c.fx.Notices, swim.Notice{Kind: swim.NoticeConflict, Node: m.Record(), Other: other})
	c.trace(swim.TraceEvent{Kind: swim.TraceConflict, Node: m.Name(),
		From: m.Record().Address(), To: other.Address(), N: int(m.State())})
}
