package core

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// A member that loses most packets must neither hold keys nor be the coordinator. memberlist hides it only after
// several leases, so the coordinator also measures its own loss: all leases depend on it.

// HandleLossy is Handle for a sender that memberlist hides because it loses most packets. That member gets no lease, but
// still votes, and can still leave. It may be the coordinator only while no other one answers, because it may have
// entries without which no other voter can be elected.
func (c *Core) HandleLossy(m *wire.Message) {
	switch {
	case m.Kind == wire.Renew && !m.Has(wire.Leaving):
	case m.Kind == wire.Raft && claimsOffice(m) && c.member.clock()-c.member.answered < c.outline.Lease:
	default:
		c.Handle(m)
	}
}

func claimsOffice(m *wire.Message) bool {
	return slices.Contains([]pb.MessageType{pb.MsgPreVote, pb.MsgHeartbeat, pb.MsgApp, pb.MsgSnap}, decodeRaft(m.Raft).GetType())
}

// Shares of heartbeats that are answered. Failed voters leave at least one half, as long as a majority runs.
const (
	wellShare  = 0.95
	lossyShare = 0.4
)

// heartbeats is how well the other voters answer the coordinator.
type heartbeats struct {
	sent, answered int        // since the last tick
	last           state.Seat // that has answered
	share          float64    // that was answered: a moving average over about four ticks
	wasWell        bool       // in this term
}

// judgeLoss precedes each tick of Raft. A coordinator that loses packets expels nobody for silence. It hands over only
// if the loss has begun in its term, or loss on the whole network would cause one election after the other.
func (c *coordinator) judgeLoss(tick time.Duration) {
	h := &c.heartbeats
	if h.sent == 0 {
		return
	}
	h.share = min(1, (3*h.share+float64(h.answered)/float64(h.sent))/4)
	h.sent, h.answered = 0, 0
	h.wasWell = h.wasWell || h.share > wellShare
	if h.share >= lossyShare {
		return
	}
	c.excuse(tick)
	if h.wasWell && c.inSight(h.last.Name) && c.raft.BasicStatus().LeadTransferee == 0 {
		c.raft.TransferLeader(h.last.ID)
	}
}
