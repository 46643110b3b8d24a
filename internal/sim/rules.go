package sim

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file checks the rules that must hold after every step of every node, whatever the network
// does. core.Core.CheckAt checks the invariants inside one core.

// view is what a node's member list said about another node after a step.
type view struct {
	step        uint32 // the last step after which the node was in the list
	incarnation uint32
	addr        netip.AddrPort
	gone        bool
}

// checkNode checks the rules after a step of n.
func (c *Cluster) checkNode(n *Node) {
	if err := n.Core.CheckAt(c.now(n)); err != nil {
		var first *swim.Violation
		errors.As(err, &first)
		c.fail(n, first.Rule, err)
	}
	n.steps++
	limit := n.transmitLimit()
	members, listed := 0, 0
	for m := range n.Core.Members {
		if c.merged(n, m.Record) {
			return
		}
		other := c.named(n, m.Name)
		c.checkChange(n, other, m)
		c.checkShown(n, other, m)
		if _, transmits := m.Update(); transmits >= limit {
			c.broken(n, "news about %s stays queued after %d of %d transmissions", m.Name, transmits, limit)
		}
		members++
		if m.Position() > 0 {
			listed++
		}
	}
	if listed != len(n.roster.Nodes) {
		c.broken(n, "%d of %d listed records are current", listed, len(n.roster.Nodes))
	}
	if members > len(c.Nodes) {
		c.broken(n, "%d members in a cluster of %d", members, len(c.Nodes))
	}
	c.forgetSent(n)
}

// checkChange compares m, the entry for other in the member list of n, with the same entry after
// the previous step. Then it stores m for the next check.
func (c *Cluster) checkChange(n, other *Node, m core.Member) {
	addr := addrPort(&m.Node)
	v := &n.views[other.i]
	if v.step != 0 && v.step == n.steps-1 { // n has not forgotten it meanwhile
		if v.addr == addr && m.Incarnation < v.incarnation {
			c.broken(n, "incarnation of %s fell from %d to %d", m.Name, v.incarnation, m.Incarnation)
		}
		movedAlive := v.addr != addr && !v.gone
		if movedAlive && c.Net.Now() > c.quiet && other.runsAt(v.addr) {
			c.broken(n, "%s moved from %v, where it is, to %v", m.Name, v.addr, addr)
		}
	}
	*v = view{step: n.steps, incarnation: m.Incarnation, addr: addr, gone: m.Gone()}
}

// checkShown checks that m, the entry for other in the core of n, agrees with what the program of n
// sees: its events and its member list.
func (c *Cluster) checkShown(n, other *Node, m core.Member) {
	if n.joined[other.i] != m.Shown {
		c.broken(n, "%s is %s but the last event said joined=%v", m.Name, m.State, n.joined[other.i])
	}
	position := m.Position()
	inRoster := 0 < position && position <= len(n.roster.Nodes) && n.roster.Nodes[position-1] == &m.Node
	if position > 0 && !inRoster {
		c.broken(n, "%s is not where it believes to be listed", m.Name)
	}
	if (position > 0) != m.Shown {
		c.broken(n, "the record of %s is not what is listed", m.Name)
	}
}

// merged reports whether m, a member in the list of n, is from another cluster. If so, it records a
// violation.
func (c *Cluster) merged(n *Node, m *swim.Record) bool {
	if int(m.DCur) == n.cluster {
		return false
	}
	c.broken(n, "lists a member of another cluster: %s at %v", m.Name, addrPort(&m.Node))
	return true
}

// transmitLimit returns how often n may send an update. It uses the largest cluster that n has
// known, because updates that were queued then keep their higher limit.
func (n *Node) transmitLimit() int {
	members := 0
	for _, count := range n.Core.Counts() {
		members += count
	}
	n.largest = max(n.largest, members)
	return transmit.Limit(n.Params.RetransmitMult, n.largest)
}

// sentUpdate counts how often a message has been sent while it was the queued update about a
// member.
type sentUpdate struct {
	about  string
	number uint64 // the update's number in the queue; 0 until the end of the step
	times  int
}

// checkDatagram checks that no update is gossiped more often than the limit. It does not count
// messages that a node sends to a member directly:
//
//   - an update about the receiver in a ping or an answer (Lifeguard's buddy system)
//   - an update about the sender when it reconnects to a failed member, refutes or leaves
//   - a message with a ping that asks about a member, and the dead messages at the start of the ack
//   - a suspect or dead message that is forwarded to the next member
func (c *Cluster) checkDatagram(n *Node, d *swim.Datagram, msgs [][]byte) {
	if n.isExempt(d, msgs) {
		return
	}
	first := wire.Type(msgs[0][0])
	inAck := first == wire.TypeAck
	sentDirectly := len(msgs) == 1 && !d.Gossip
	for i, msg := range msgs {
		msg = longForm(msg)
		about, err := subject(msg)
		if err != nil {
			c.broken(n, "sends an unreadable message: %v", err)
		}
		if about == "" || about == d.To.Name || sentDirectly {
			continue
		}
		isLeave := about == n.Name && n.leaving && first == wire.TypePing
		refutes := inAck && about == n.Name && d.Room == 0
		deadMsgInAck := inAck && i <= 2 && wire.Type(msg[0]) == wire.TypeDead
		if !isLeave && !refutes && !deadMsgInAck {
			c.countSent(n, about, msg)
		}
	}
}

// isExempt reports whether checkDatagram ignores all messages of a datagram from n.
func (n *Node) isExempt(d *swim.Datagram, msgs [][]byte) bool {
	if len(msgs) == 2 && wire.Type(msgs[1][0]) == wire.TypePing {
		return true // a message with a ping that asks about a member
	}
	first := wire.Type(msgs[0][0])
	direct := !d.Gossip && d.Room == 0
	if direct && (first == wire.TypeSuspect || first == wire.TypeDead) {
		return true // forwarded to the next member
	}
	to := n.Core.Member(d.To.Name)
	toLeaver := to.Record != nil && to.State == swim.Left
	// n sends the alive messages of new members directly to a member that is leaving.
	return direct && first == wire.TypeAlive && toLeaver
}

// countSent counts a transmission of msg, which is an update about that member, against the limit.
func (c *Cluster) countSent(n *Node, about string, msg []byte) {
	s := n.timesSent[string(msg)]
	s.about = about
	s.times++
	n.timesSent[string(msg)] = s
	limit := n.transmitLimit()
	m := n.Core.Member(about)
	switch number, transmits := m.Update(); {
	case s.number != number && c.isQueuedUpdate(m, string(msg)):
		// The same message was queued again in this step, so allow for its new transmissions.
		limit += transmits
	case number == 0 && isLeaveMessage(msg):
		// A leave check queues its message a second time, and that update may have ended in this
		// step too.
		limit *= 2
	}
	if s.times > limit {
		c.broken(n, "sends %q the %d. time of %d", messageText(msg), s.times, limit)
	}
}

func isLeaveMessage(msg []byte) bool {
	if wire.Type(msg[0]) != wire.TypeDead {
		return false
	}
	var d wire.Dead
	_, err := d.Decode(msg[1:])
	return err == nil && string(d.From) == string(d.Node)
}

// isQueuedUpdate reports whether msg is the queued update about m.
func (c *Cluster) isQueuedUpdate(m core.Member, msg string) bool {
	c.text = m.AppendUpdate(c.text[:0])
	return string(c.text) == msg
}

// forgetSent stops counting messages that are no longer queued. If the same message is queued again
// later, its count restarts.
func (c *Cluster) forgetSent(n *Node) {
	for msg, s := range n.timesSent {
		m := n.Core.Member(s.about)
		if !c.isQueuedUpdate(m, msg) {
			delete(n.timesSent, msg)
			continue
		}
		if number, transmits := m.Update(); s.number != number {
			// Some of the transmissions in this step may belong to the previous update.
			n.timesSent[msg] = sentUpdate{s.about, number, min(s.times, transmits)}
		}
	}
}

// longForm expands a short alive message to a full one. It returns any other message unchanged.
func longForm(msg []byte) []byte {
	var m wire.Alive
	if wire.Type(msg[0]) != wire.TypeShortAlive || m.DecodeShort(msg[1:]) != nil {
		return msg
	}
	return m.Append(nil)
}

// subject returns the name of the member that an update is about. It is empty for
// other messages.
func subject(msg []byte) (string, error) {
	switch body := msg[1:]; wire.Type(msg[0]) {
	case wire.TypeAlive:
		var m wire.Alive
		_, err := m.Decode(body)
		return string(m.Node), err
	case wire.TypeSuspect:
		var m wire.Suspect
		_, err := m.Decode(body)
		return string(m.Node), err
	case wire.TypeDead:
		var m wire.Dead
		_, err := m.Decode(body)
		return string(m.Node), err
	}
	return "", nil
}

// joinTime is how long other nodes may be wrong about a node that has just started.
const joinTime = 15 * time.Second

// harmless reports whether a fault is no excuse for declaring its nodes dead. The fault "rival"
// does restart its node, but checkDeath detects that by Node.began.
func harmless(f *Fault) bool {
	return slices.Contains([]string{"meta", "ping", "join", "accuse", "forge", "lie", "report", "rival", "reset"}, f.Verb)
}

// harmlessSettings are the settings that do not make the detection of failures less accurate.
var harmlessSettings = []string{"heal", "healfor", "pushpull", "reclaim", "usermessages", "streampings", "confirm", "wires", "restart", "compare"}

// checkDeath is called when n reports other as gone. That is a violation unless a recent fault
// concerned n or other. The rule applies only if other lists n at its address. Otherwise other has
// not joined yet, or the name of n belongs to another node.
func (c *Cluster) checkDeath(run *Case, n, other *Node, reported *swim.Record) {
	for name := range run.Settings {
		if !slices.Contains(harmlessSettings, name) {
			return
		}
	}
	now := c.Net.Now()
	calm := run.CalmSince(now, harmless, n.i, other.i)
	old := calm > 0 && now-calm <= oldUpdateTime(&n.Params, len(c.Nodes))
	justStarted := now-max(n.began, other.began) <= joinTime
	isAboutOther := other.Name == reported.Name && other.addr() == addrPort(&reported.Node)
	if old || justStarted || !isAboutOther {
		return
	}
	if known := other.Core.Member(n.Core.Self().Name); known.Record == nil || addrPort(&known.Node) != n.addr() {
		return
	}
	c.broken(n, "reports that %s is gone, and both are well", reported.Name)
}
