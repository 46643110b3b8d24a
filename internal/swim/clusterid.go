package swim

import (
	"bytes"
	"slices"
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
	ClusterIDLen  = 8
	MaxClusterIDs = 8 // with the present one; only a merge of two clusters adds one
)

// ReceivedIDs returns the whole ids in b, which came from the network, and no more than
// MaxClusterIDs of them.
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

// Adopt puts an id before the others, as the present one. If there are too many, it replaces the
// last present one. The oldest ids stay, because all members have them in common. Otherwise a
// non-member that invents one id after the other could make a node forget them.
func (ids ClusterIDs) Adopt(id []byte) ClusterIDs {
	if len(ids) == MaxClusterIDs*ClusterIDLen && !ids.contains(id) {
		ids = ids[ClusterIDLen:]
	}
	return listIDs(id, ids)
}

// Extend adds former ids. It leaves the last place to Adopt, which would otherwise replace the
// present id, although that may be the only one that all members have in common.
func (ids ClusterIDs) Extend(former ClusterIDs) ClusterIDs {
	all := listIDs(ids, former)
	return all[:min(len(all), max(len(ids), (MaxClusterIDs-1)*ClusterIDLen))]
}
