package swim

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// In a push/pull two nodes exchange their whole tables over a stream. It repairs what
// gossip missed, and it is how a node joins. For large tables see compare.go.

// Entry is a member of the table at one moment.
type Entry struct {
	Node        *Record
	Incarnation uint32
}

// AppendEntries appends all members of the table in the order in which they were
// inserted. This is also their order in memory, here and at the receiver.
func (c *Core) AppendEntries(dst []Entry) []Entry {
	dst = slices.Grow(dst, c.table.len())
	for _, m := range c.table.all {
		dst = append(dst, Entry{m.node, m.incarnation})
	}
	return dst
}

// Wire returns the entry as it is sent. Its byte slices belong to room or to the immutable
// Node, and must not be modified.
func (r Entry) Wire(room *Versions) wire.NodeState {
	n := r.Node
	return wire.NodeState{
		Name: wire.Bytes(n.Name), Addr: n.Addr, Port: n.Port, Meta: n.Meta,
		Incarnation: r.Incarnation, State: int(n.State), Vsn: n.versions(room),
	}
}

// Mismatch says that a node speaks a version that the other side does not understand. It
// has the same fields as memberlist.VersionError, which users see.
type Mismatch struct {
	Node     string
	Version  uint8
	Min, Max uint8 // what the other side understands
	Delegate bool  // Version is that of the Delegate
}

// String names the node, its version and the range that the other side understands.
func (m *Mismatch) String() string {
	kind := "protocol version"
	if m.Delegate {
		kind = "delegate protocol version"
	}
	return fmt.Sprintf("Node '%s' %s (%d) is incompatible: [%d, %d]", m.Node, kind, m.Version, m.Min, m.Max)
}

// Compatible reports whether this node can take part in the cluster that has sent these
// states: it must have a common version with at least one member that is alive there. If
// it has not, why names a mismatch, or is nil if no member is alive there. Merge skips
// members that are incompatible, so that one broken announcement cannot stop all
// exchanges in a cluster.
func (c *Core) Compatible(remote []wire.NodeState) (ok bool, why *Mismatch) {
	for i := range remote {
		r := &remote[i]
		if State(r.State) != Alive || string(r.Name) == c.p.Name {
			continue
		}
		found := c.mismatch(r)
		if found == nil {
			return true, nil
		}
		if why == nil {
			why = found
		}
	}
	return false, why
}

// mismatch returns why this node and the one described by r cannot understand each other,
// or nil if each speaks a version that the other understands.
func (c *Core) mismatch(r *wire.NodeState) *Mismatch {
	if len(r.Vsn) < 6 {
		return &Mismatch{Node: string(r.Name), Min: OldestProtocol, Max: NewestProtocol}
	}
	pMin, pMax, pCur, dMin, dMax, dCur := r.Vsn[0], r.Vsn[1], r.Vsn[2], r.Vsn[3], r.Vsn[4], r.Vsn[5]
	switch {
	case pCur < OldestProtocol || pCur > NewestProtocol:
		return &Mismatch{Node: string(r.Name), Version: pCur, Min: OldestProtocol, Max: NewestProtocol}
	case c.p.ProtocolVersion < pMin || c.p.ProtocolVersion > pMax:
		return &Mismatch{Node: c.p.Name, Version: c.p.ProtocolVersion, Min: pMin, Max: pMax}
	case dCur < c.p.DelegateMin || dCur > c.p.DelegateMax:
		return &Mismatch{Node: string(r.Name), Delegate: true, Version: dCur, Min: c.p.DelegateMin, Max: c.p.DelegateMax}
	case c.p.DelegateVersion < dMin || c.p.DelegateVersion > dMax:
		return &Mismatch{Node: c.p.Name, Delegate: true, Version: c.p.DelegateVersion, Min: dMin, Max: dMax}
	}
	return nil
}

// SampleStep is the distance between the entries of the sample that BeginMerge reads.
// Reading the sample costs a hundredth of merging the table.
const SampleStep = 64

// Origin says how a table has come to this node. Each part of the table brings it along, because the
// parts of several tables may alternate.
type Origin struct {
	host    netip.Addr // that has sent the table; may be invalid
	asked   bool       // this node has asked for the table in order to join
	first   bool       // this node knew only itself when the merge began
	silent  bool       // first and asked, and the table is so large that this node gossips none of it
	partial bool       // a Comparison has brought the states
}

// Trusted reports whether the table may bring any number of members.
func (o Origin) Trusted() bool { return o.asked }

// BeginMerge prepares for the merge of a remote table with n entries, which the shell then
// hands to Merge in one or more parts. from is the host that has sent the table, or invalid if
// the transport does not know it. asked says that this node has asked for the table in order to
// join. sample is every SampleStep-th entry, encoded.
// BeginMerge makes room for the new members and returns how many members this node's table
// can then hold. Otherwise growing the lists step by step would take a sixth of the time of
// a merge, and leave as much garbage as the lists hold.
func (c *Core) BeginMerge(from netip.Addr, asked bool, sample [][]byte, n int) (o Origin, members int) {
	// A malicious member can go silent on purpose, so that this node looks for it. So this node trusts a lost
	// member's table like one from Join only while it is alone.
	o.host, o.asked = from, asked && (c.Alone() || !c.healsThrough(from))
	o.first = c.table.len() == 1 && c.self != nil && n > 1
	o.silent = o.first && o.asked && n > manyMembers && c.p.has(mechQuietJoin)
	c.merged.left = max(c.merged.left, 1) // for the other node, which comes first in its table
	unknown := 0
	for _, b := range sample {
		var r wire.NodeState
		if _, err := r.Decode(b); err == nil && State(r.State) == Alive && c.table.find(r.Name) == nil {
			unknown++
		}
	}
	members = c.table.len() + min(n, unknown*SampleStep)
	members = min(members+members/64+8, maxMembers) // the sample is rough
	c.table.reserve(members)
	return o, members
}

// Merge handles a part of the remote table for which BeginMerge has returned o. The
// program's delegates have accepted it. A member that is dead there is only suspected here,
// so that it can refute.
func (c *Core) Merge(now time.Time, o Origin, remote []wire.NodeState) {
	c.noteReception(now)
	before := c.table.len()
	c.merging, c.origin, c.hasMerged = true, o, c.hasMerged || len(remote) > 0
	for i := range remote {
		r := &remote[i]
		switch State(r.State) {
		case Alive:
			if string(r.Name) != c.p.Name && c.mismatch(r) != nil {
				c.trace(TraceEvent{Kind: TraceVersion, Node: string(r.Name[:min(len(r.Name), 64)])})
				continue
			}
			if !o.partial || c.settleDifference(now, r) {
				c.handleAlive(now, new(r.Alive()))
			}
		case Suspect, Dead:
			if m := c.table.find(r.Name); m != nil {
				c.suspectByMerge(now, m, r.Incarnation)
			}
		case Left:
			c.handleDead(now, &wire.Dead{Incarnation: r.Incarnation, Node: r.Name, From: r.Name})
		}
	}
	c.merging = false
	if o.first && c.p.has(mechQuietJoin) {
		c.quietJoin(c.table.all[before:])
	}
	if c.table.len() > before {
		c.syncAgain(now)
		c.hurryForStorm(now)
	}
}

// quietJoin lets this node send the news about members that it has just learned of by
// joining less often, because the members that it joined know most of it.
func (c *Core) quietJoin(learned []*member) {
	headStart := c.transmitLimit() * (quietJoinShare - 1) / quietJoinShare
	for _, m := range learned {
		c.gossip.giveHeadStart(m, headStart)
	}
}

// quietJoin divides the transmit limit by quietJoinShare. When hundreds
// of nodes join at once through one member, they learn of each other both by push/pull
// and by gossip. Then this saves a quarter of the bytes and delays nothing.
const quietJoinShare = 3
