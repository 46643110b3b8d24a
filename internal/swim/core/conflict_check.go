package core

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// conflictCheck finds out whether another node has the name of this node. It begins when a member
// list or an alive message shows that name at another address. That may be this node's own address
// before a restart. So this node raises its incarnation, to make its own record the newer one, and
// pings the other address. Only an ack proves that there are two nodes: it ends the check, and the
// conflict is reported. An unanswered ping waits until a later claim replaces it.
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
	interval := c.p.ProbeTimeout
	if r.answered {
		interval = conflictInterval
	}
	if r.node != nil && now.Sub(r.pinged) < interval {
		return
	}
	claimed := cloneAlive(a, port)
	at := swim.AddrPort(a.Addr, port)
	c.awaited.forget(r.seq, r)
	r.answered = r.answered && r.node.AddrPort() == at
	r.node = &swim.Node{Name: c.p.Name, Addr: claimed.Addr, Port: port, Meta: claimed.Meta}
	r.node.SetVersions(a.Vsn)
	r.seq = c.awaitAck(r)
	r.pinged = now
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
	self := c.self.Record()
	other := r.node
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
	if c.self == nil || now.Sub(c.conflictCheck.listedSelf) < recentPingIntervals*c.p.ProbeInterval {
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

// recentPingIntervals is for how many ProbeIntervals a ping shows that the members list this node.
// In each interval about one member pings it.
const recentPingIntervals = 5

// pingedByMember notes that a member has pinged this node, so that member lists it.
func (c *Core) pingedByMember(now time.Time) {
	c.conflictCheck.listedSelf, c.conflictCheck.listed = now, false
}

func (r *conflictCheck) count(*waits, uint32) {}
