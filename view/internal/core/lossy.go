package core

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// This file moves keys and the coordinator's role away from a member that loses most packets (a
// lossy member). memberlist hides such a member only after several leases. That is too late if it
// is the coordinator, on which all leases depend, so the coordinator also measures its own loss.

// HandleLossy is Handle for a sender that memberlist hides because it loses most packets. The
// sender's renewals are dropped, but it still votes, and can still leave.
//
// Its attempts to lead Raft are dropped too, unless no coordinator has answered for a lease. In
// that case it may have log entries without which no other voter can be elected. Once it answers
// renewals as the coordinator, it has passed those entries on, and its attempts are dropped again.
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

// Thresholds for the share of heartbeats that the best voter answers. Only the best voter is
// considered, because the others may have failed.
const (
	wellShare  = 0.95
	lossyShare = 0.4
	firstShare = 0.6 // the initial value, between the two thresholds
)

// heartbeats measures how well the other voters answer the coordinator's Raft heartbeats.
type heartbeats struct {
	paths   []*path
	wasWell bool          // the best share was above wellShare at some time in this term
	lossyAt time.Duration // the last tick at which the best share was below lossyShare
}

// path counts the heartbeats to one voter.
type path struct {
	to             state.Voter
	sent, answered int     // since the last tick
	share          float64 // the answered share: a moving average over about four ticks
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

// tick updates the share of heartbeats that each voter answers, and returns the best voter's entry,
// or nil.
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

// evaluateLoss runs before each tick of Raft. A lossy coordinator steps down if the other voters
// have a majority without it.
//
// It does so only if the loss began during its term. Otherwise loss on the whole network would
// cause one election after the other, and no key could fail over, because each new coordinator
// first waits for a whole lease.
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

// silenceLimit returns how long a member may be silent before it is expelled. The limit is longer
// while the coordinator itself loses most packets, which may be the cause of the silence.
func (c *coordinator) silenceLimit() time.Duration {
	if c.now-c.heartbeats.lossyAt < c.lease() {
		return lossySilence(c.lease())
	}
	return c.lease()
}
