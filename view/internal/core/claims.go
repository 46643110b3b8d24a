package core

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/swimguard/memberlist/view/internal/wire"
)

// ClaimsRole reports whether the sender of m wants to get or keep a lease, or the coordinator's office. A member
// whose messages of this kind are dropped loses both. It still counts for a quorum, and can still leave.
func ClaimsRole(m *wire.Message) bool {
	if m.Kind != wire.Raft {
		return m.Kind == wire.Renew && !m.Has(wire.Leaving)
	}
	switch decodeRaft(m.Raft).GetType() {
	case pb.MsgPreVote, pb.MsgHeartbeat, pb.MsgApp, pb.MsgSnap:
		return true
	}
	return false
}
