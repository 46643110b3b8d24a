package core

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// This file moves keys and the coordinator's office away from a member that loses most packets. memberlist hides such
// a member only after several leases, so the coordinator also measures its own loss: all leases depend on it.

// HandleLossy is Handle for a sender that memberlist hides because it loses most packets. Its renewals are dropped, but
// it still votes, and can still leave. It may have entries without which no other voter can be elected. So it is accepted
// as the coordinator after a lease without one, and refused again once it answers, when it has passed those entries on.
func (c *Core) HandleLossy(m *wire.Message) {
	hasCoordinator := c.member.clock()-c.member.answered < c.summary.Lease
	switch {
	case m.Kind == wire.Renew && !m.Has(wire.Leaving):
	case m.Kind == wire.Raft && claimsLeadership(m) && hasCoordinator:
	default:
		c.Handle(m)
	}
}

func claimsLeadership(m *wire.Message) bool {
	return slices.Contains([]pb.MessageType{pb.MsgPreVote, pb.MsgHeartbeat, pb.MsgApp, pb.MsgSnap}, decodeRaft(m.Raft).GetType())
}

// Shares of answered heartbeats on the best path to a voter. Only that path counts, because other voters may have failed.
const (
	wellShare  = 0.95
	lossyShare = 0.4
	firstShare = 0.6 // neither
)

// heartbeats is how well the other voters answer the coordinator.
type heartbeats struct {
	paths   []*path
	wasWell bool          // in this term
	lossyAt time.Duration // the last tick below lossyShare
}

// path counts the heartbeats to one voter.
type path struct {
	to             state.Voter
	sent, answered int     // since the last tick
	share          float64 // that was answered: a moving average over about four ticks
	answeredAt     time.Duration
}

func (h *heartbeats) find(id uint64) *path {
	if i := slices.IndexFunc(h.paths, func(p *path) bool { return p.to.ID == id }); i >= 0 {
		return h.paths[i]
	}
	return nil
}

func (h *heartbeats) sent(to state.Voter) {
	if h.find(to.ID) == nil {
		h.paths = append(h.paths, &path{to: to, share: firstShare})
	}
	h.find(to.ID).sent++
}

func (h *heartbeats) answered(now time.Duration, id uint64) {
	if p := h.find(id); p != nil {
		p.answered++
		p.answeredAt = now
	}
}

// tick updates the shares of the paths to these seats, and returns the best path, or nil.
func (h *heartbeats) tick(voters []state.Voter) (best *path) {
	h.paths = slices.DeleteFunc(h.paths, func(p *path) bool {
		return !slices.ContainsFunc(voters, func(s state.Voter) bool { return s.ID == p.to.ID })
	})
	for _, p := range h.paths {
		if p.sent > 0 {
			p.share = min(1, (3*p.share+float64(p.answered)/float64(p.sent))/4)
			p.sent, p.answered = 0, 0
		}
		if best == nil || p.share > best.share {
			best = p
		}
	}
	return best
}

// evaluateLoss precedes each tick of Raft. A lossy coordinator hands over if the other voters have a majority without it.
// The loss must have begun in its term, or loss on the whole network would cause one election after the other.
// That would stop all failovers, because each new coordinator waits for a whole lease.
func (c *coordinator) evaluateLoss() {
	h := &c.heartbeats
	voters := c.state().VoterSet
	best := h.tick(voters)
	runs := func(p *path) bool { return c.now-p.answeredAt < c.lease() && c.inSight(p.to.Name) }
	switch {
	case best == nil:
	case best.share > wellShare:
		h.wasWell = true
	case best.share < lossyShare:
		h.lossyAt = c.now
		if h.wasWell && count(h.paths, runs) > len(voters)/2 && c.raft.BasicStatus().LeadTransferee == 0 {
			c.raft.TransferLeader(best.to.ID)
		}
	}
}

// silenceLimit returns for how long a member may be silent before it is expelled. A lossy coordinator may be the cause.
func (c *coordinator) silenceLimit() time.Duration {
	if c.now-c.heartbeats.lossyAt < c.lease() {
		return lossySilence(c.lease())
	}
	return c.lease()
}
