package swim

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// rival is another node with the name of this node. This node learns of it when it reads a
// table that lists the other one, or when a member that has heard of both tells it.
//
// It may also be this node itself, before it was restarted at another address. So this
// node raises its incarnation, to make its own record the newer one, and pings the other
// address. Only an answer proves that there are two nodes.
type rival struct {
	node     *Node     // what it says about itself; nil if there was no claim
	seq      uint32    // of the last ping to it
	pinged   time.Time // when that was sent
	answered bool
	listed   bool // the members list it under the name, and not this node, as far as this node knows

	listedSelf time.Time // when a member last pinged this node
}

// ownNameClaimed handles an alive message that has this node's name and another address.
func (c *Core) ownNameClaimed(now time.Time, a *wire.Alive, port uint16) {
	r := &c.rival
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
	claimed, at := cloneAlive(a, port), addrPort(a.Addr, port)
	c.stopAwaiting(r.seq, r)
	r.answered = r.answered && r.node.addr() == at
	r.node = &Node{Name: c.p.Name, Addr: claimed.Addr, Port: port, Meta: claimed.Meta}
	r.node.SetVersions(a.Vsn)
	r.seq, r.pinged = c.awaitAck(r), now
	// The ping has no source address, so the answer goes to where the ping comes from. It has a source
	// name, because a node with RequireNodeNames cannot answer otherwise.
	ping := wire.Ping{SeqNo: r.seq, Node: wire.Bytes(c.p.Name), SourceNode: wire.Bytes(c.p.Name)}
	c.send(Endpoint{Addr: at, Name: c.p.Name}, ping.Append(c.fx.buf))
}

// rivalAnswered handles the proof that another node has this node's name. Users are told
// which of the two the members list.
func (c *Core) rivalAnswered() {
	r := &c.rival
	r.answered = true
	if c.leaving {
		return
	}
	self, other := c.self.node, r.node
	if !r.listed {
		c.conflict(c.self, &wire.Alive{Addr: other.Addr, Meta: other.Meta}, other.Port)
		return
	}
	c.fx.Notices = append(c.fx.Notices, Notice{Kind: NoticeConflict, Node: &Record{Node: *other}, Other: &self.Node})
	c.trace(TraceEvent{Kind: TraceNameTaken, Node: c.p.Name, From: other.Address()})
}

// NameOwner returns the node that the members list under the name of this node, or nil if
// no other node has the name, as far as this node knows.
func (c *Core) NameOwner() *Node {
	if c.rival.answered && c.rival.listed {
		return c.rival.node
	}
	return nil
}

// ReadOwnName learns from a table that this node has asked for whether the members list
// another node under this node's name. from is the address of the node that sent the table.
// What the rival says about itself counts only if this node knows no other member.
//
// A single table may be wrong: when a name returns to its former owner, members that have
// joined meanwhile go on with the other node. So the table does not count while members
// ping this node.
func (c *Core) ReadOwnName(now time.Time, from netip.AddrPort, table []wire.NodeState) {
	if c.self == nil || now.Sub(c.rival.listedSelf) < pingedLately*c.p.ProbeInterval {
		return
	}
	for i := range table {
		r := &table[i]
		if string(r.Name) != c.p.Name || c.credentialOf(r.Vsn).signed && c.outlasts(r.Vsn) {
			continue
		}
		at := addrPort(r.Addr, c.portOf(r.Port))
		if at != c.self.node.addr() && (at != from || c.table.live() == 1) {
			c.rival.listed = true
		}
	}
}

// pingedLately is for how many ProbeIntervals a ping shows that the members list this node.
// In each interval about one member pings it.
const pingedLately = 5

// pingedByMember notes that a member has pinged this node, so that member lists it. If the
// members listed another node until now, this node has received no gossip. It asks for a
// table soon, to learn what it has missed.
func (c *Core) pingedByMember(now time.Time) {
	c.rival.listedSelf = now
	if c.rival.listed {
		c.rival.listed, c.syncedAgain = false, false
		c.syncAgain(now)
	}
}
