package core

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// conflictCheck finds out whether another node uses this node's name. It begins when a member list
// or an alive message shows that name at another address.
//
// That may merely be this node's address from before a restart. So this node raises its incarnation
// to override the entry, and pings the other address. Only an ack proves that there are two nodes:
// it ends the check, and the conflict is reported. An unanswered ping stays pending until another
// such message replaces it.
type conflictCheck struct {
	acksOnly
	node     *swim.Node // the other node, from its alive message; nil if none has come
	seq      uint32     // number of the last ping to the other node
	pinged   time.Time  // when that ping was sent
	answered bool
	listed   bool // the cluster seems to list the other node under the name

	listedSelf time.Time // when a member last pinged this node
}

// handleClaim handles an alive message that has this node's name and another address.
func (r *conflictCheck) handleClaim(c *Core, now time.Time, a *wire.Alive, port uint16) {
	if a.Incarnation >= c.incarnation && !(r.answered && r.listed) {
		c.renew(a.Incarnation)
		c.announce(now)
	}
	if id := c.p.Identity; id.Require && id.Authority && c.credentialOf(a.Vsn).until == 0 {
		return // without a certificate, no member would list the other node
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
	// The ping has no source address, so the ack goes back to the packet's source. It does have a
	// source name, because a node with RequireNodeNames cannot answer otherwise.
	ping := wire.Ping{SeqNo: r.seq, Node: wire.Bytes(c.p.Name), SourceNode: wire.Bytes(c.p.Name)}
	c.fx.Send(swim.Endpoint{Addr: at, Name: c.p.Name}, ping.Append(c.fx.Buf))
}

// onAck handles the ack that proves that another node has this node's name. It reports the conflict
// to users, and says which of the two nodes the cluster lists.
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

// NameOwner returns the other node that the cluster lists under this node's name, or nil if none is
// known.
func (c *Core) NameOwner() *swim.Node {
	if c.conflictCheck.answered && c.conflictCheck.listed {
		return c.conflictCheck.node
	}
	return nil
}

// ReadOwnName checks whether a requested member list shows another node under this node's name.
// from is the list's sender. If that is the other node itself, the entry is trusted only if this
// node knows no other member.
//
// The list is ignored while members keep pinging this node, because one list may be wrong. For
// example, when a name returns to its former owner, members that joined in the meantime still list
// the other node.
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

// For recentPingIntervals probe intervals after a member's ping, this node assumes that the cluster
// lists it. A listed node is pinged about once per interval.
const recentPingIntervals = 5

// pingedByMember records a ping from a member, which shows that the cluster lists this node under
// its name.
func (c *Core) pingedByMember(now time.Time) {
	c.conflictCheck.listedSelf, c.conflictCheck.listed = now, false
}

func (r *conflictCheck) count(*waits, uint32) {}
