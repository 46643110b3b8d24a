package swim

import (
	"bytes"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// ClusterIDs tell which cluster a node belongs to. Each node begins with a random id of
// its own, because it begins as a cluster of one. When tables are merged, one id stays.
//
// The first eight bytes are the present id. Former ids follow, because a partition can
// begin while only a part of the members knows the new id. Two nodes belong to the same
// cluster if they have any id in common.
//
// The ids travel in the headers of push/pulls. Nodes of other implementations send none,
// and ignore them. ClusterIDs are never modified once another goroutine can see them.
type ClusterIDs []byte

const (
	clusterIDLen  = 8
	maxClusterIDs = 8 // with the present one; only a merge of two clusters adds one
)

// receivedIDs returns the whole ids in b, which came from the network, and no more than
// maxClusterIDs of them.
func receivedIDs(b []byte) ClusterIDs {
	return b[:min(len(b)/clusterIDLen, maxClusterIDs)*clusterIDLen]
}

func (ids ClusterIDs) present() []byte { return ids[:clusterIDLen] }

func (ids ClusterIDs) contains(id []byte) bool {
	for other := range slices.Chunk(ids, clusterIDLen) {
		if bytes.Equal(id, other) {
			return true
		}
	}
	return false
}

func (ids ClusterIDs) intersects(other ClusterIDs) bool {
	for id := range slices.Chunk(other, clusterIDLen) {
		if ids.contains(id) {
			return true
		}
	}
	return false
}

// listIDs returns the ids of all parts, each of them once, and at most maxClusterIDs.
func listIDs(parts ...[]byte) (ids ClusterIDs) {
	for _, part := range parts {
		for id := range slices.Chunk(part, clusterIDLen) {
			if len(ids) < maxClusterIDs*clusterIDLen && !ids.contains(id) {
				ids = append(ids, id...)
			}
		}
	}
	return ids
}

// SetClusterID gives this node the random id with which it begins. Without an id the core
// acts as nodes of other implementations do.
func (c *Core) SetClusterID(id uint64) {
	c.cluster = nil
	for shift := 64 - 8; shift >= 0; shift -= 8 {
		c.cluster = append(c.cluster, byte(id>>shift))
	}
}

// ClusterIDs returns what this node puts into the headers of its push/pulls.
func (c *Core) ClusterIDs() ClusterIDs { return c.cluster }

// MayMerge decides whether this node merges the table of a push/pull that is no join. One of
// the two nodes takes the other for a member. But the address of a member that has crashed
// may belong to another cluster within seconds, even to a node with the same name.
//
// The tables of one cluster have an id in common, or a member besides the two nodes. from is
// the host at the other end of the stream, or invalid if the transport does not know it. A node
// that has restarted has only its own name and address in common with the others, while it is alone
// or has merged no table yet.
//
// states may be a part of the table. entries is the length of all of it.
func (c *Core) MayMerge(received []byte, from netip.Addr, entries int, states []wire.NodeState) bool {
	ids := receivedIDs(received)
	if len(ids) == 0 || len(c.cluster) == 0 || entries <= 1 || c.cluster.intersects(ids) {
		return true
	}
	onItsHost := 0 // one of these members may be the other node itself
	return slices.ContainsFunc(states, func(r wire.NodeState) bool {
		listens := addrPort(r.Addr, c.portOf(r.Port))
		if string(r.Name) == c.p.Name && c.hasMerged && !c.Alone() || !c.knewAt(r.Name, listens) {
			return false
		}
		if listens.Addr() != from || string(r.Name) == c.p.Name {
			return true
		}
		onItsHost++
		return onItsHost > 1
	})
}

// RefusedMerge suspects the member at the address that was dialed, after MayMerge has
// refused its table. The node there cannot refute, because it does not know this cluster. If it has
// the member's name it answers pings, so it gets no last look, and no probe will confirm the suspicion.
func (c *Core) RefusedMerge(now time.Time, at netip.AddrPort) {
	for _, m := range c.table.all {
		if m == c.self || m.node.addr() != at {
			continue
		}
		m = c.table.own(m)
		c.suspect(now, m, accusation{incarnation: m.incarnation, from: c.p.Name})
		if sp := m.details().suspicion; sp != nil && sp.look == nil {
			sp.spared, sp.max = maxSpared, sp.min
			c.awaitEnd(now, m)
		}
	}
}

// adopt puts an id before the others, as the present one. If there are too many, it replaces the
// last present one. The oldest ids stay, because all members have them in common. Otherwise a
// stranger who invents one id after the other could make a node forget them.
func (ids ClusterIDs) adopt(id []byte) ClusterIDs {
	if len(ids) == maxClusterIDs*clusterIDLen && !ids.contains(id) {
		ids = ids[clusterIDLen:]
	}
	return listIDs(id, ids)
}

// extend adds former ids. It leaves the last place to adopt, which would otherwise replace the
// present id, although that may be the only one that all members have in common.
func (ids ClusterIDs) extend(former ClusterIDs) ClusterIDs {
	all := listIDs(ids, former)
	return all[:min(len(all), max(len(ids), (maxClusterIDs-1)*clusterIDLen))]
}

// MergeClusterIDs decides which id stays when this node merges a table. It must be called
// before Merge. received is what the header of the push/pull contains, and entries is the
// length of the table.
//
// A node that is alone takes over the id of the cluster that it joins, so the id of a
// cluster does not change when nodes join it. Otherwise the smaller id stays. All members
// decide in the same way, so they agree after a few push/pulls, even when several nodes
// join each other at the same moment.
//
// The result says that two clusters of several members become one. Only the nodes that exchange the first
// tables get true.
func (c *Core) MergeClusterIDs(received []byte, entries int) (two bool) {
	mine, theirs := c.cluster, receivedIDs(received)
	if len(mine) == 0 || len(theirs) == 0 || entries == 0 {
		return false
	}
	theirsIsSmaller := bytes.Compare(theirs.present(), mine.present()) < 0
	switch {
	case mine.intersects(theirs):
		if theirsIsSmaller {
			c.cluster = mine.adopt(theirs.present())
		}
	case entries == 1 && c.table.len() > 1: // the other node is alone
	case entries > 1 && c.table.len() <= 1: // this node is alone
		c.cluster = theirs.extend(mine)
	case theirsIsSmaller:
		c.cluster = mine.adopt(theirs.present()).extend(theirs)
		return entries > 1
	default:
		c.cluster = mine.extend(theirs)
		return entries > 1
	}
	return false
}
