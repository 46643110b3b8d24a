package swim

import (
	"bytes"
	"slices"
)

// ClusterIDs identify the cluster that a node belongs to, so that a node does not merge with
// another cluster that has taken over an old address. Each node begins with a random id, because it
// begins as a cluster of one. When member lists are merged, both sides agree on one id.
//
// The first eight bytes are the present id. Former ids follow, because a partition can begin while
// only some members know the new id. Two nodes belong to the same cluster if they have any id in
// common.
//
// The ids travel in the headers of push/pulls. Nodes of other implementations send none, and ignore
// them. ClusterIDs are never modified once another goroutine can see them.
type ClusterIDs []byte

const (
	ClusterIDLen  = 8
	MaxClusterIDs = 8 // including the present id; only a merge of two clusters adds one
)

// ReceivedIDs returns the complete ids in b, which came from the network, up to MaxClusterIDs.
func ReceivedIDs(b []byte) ClusterIDs {
	return b[:min(len(b)/ClusterIDLen, MaxClusterIDs)*ClusterIDLen]
}

func (ids ClusterIDs) Present() []byte { return ids[:ClusterIDLen] }

func (ids ClusterIDs) contains(id []byte) bool {
	for other := range slices.Chunk(ids, ClusterIDLen) {
		if bytes.Equal(id, other) {
			return true
		}
	}
	return false
}

func (ids ClusterIDs) Intersects(other ClusterIDs) bool {
	for id := range slices.Chunk(other, ClusterIDLen) {
		if ids.contains(id) {
			return true
		}
	}
	return false
}

// listIDs returns the ids of all parts, each of them once, and at most MaxClusterIDs.
func listIDs(parts ...[]byte) (ids ClusterIDs) {
	for _, part := range parts {
		for id := range slices.Chunk(part, ClusterIDLen) {
			if len(ids) < MaxClusterIDs*ClusterIDLen && !ids.contains(id) {
				ids = append(ids, id...)
			}
		}
	}
	return ids
}

// Adopt returns the ids with id in front, as the present one. If the list is full, id replaces the
// previous present id. The oldest ids stay, because all members have them in common. Otherwise a
// non-member that sends one forged id after another could make a node forget them.
func (ids ClusterIDs) Adopt(id []byte) ClusterIDs {
	if len(ids) == MaxClusterIDs*ClusterIDLen && !ids.contains(id) {
		ids = ids[ClusterIDLen:]
	}
	return listIDs(id, ids)
}

// Extend returns the ids with former ids appended. It leaves the last slot free, because Adopt
// would otherwise replace the present id, which may be the only one that all members share.
func (ids ClusterIDs) Extend(former ClusterIDs) ClusterIDs {
	all := listIDs(ids, former)
	return all[:min(len(all), max(len(ids), (MaxClusterIDs-1)*ClusterIDLen))]
}
