package core

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// minTolerantVoters is the size of the smallest voter set that survives the failure of a voter.
const minTolerantVoters = 3

// reconfigureVoters takes one step towards the largest odd voter set that the view allows, and
// reports whether there was such a step.
//
// Raft changes the voter set in two entries. After the first, both the old and the new set must
// agree (joint consensus), and the second ends that. The coordinator never proposes a set without
// itself. To stop being a voter, it transfers Raft's leadership to another voter, which then
// removes it.
func (c *coordinator) reconfigureVoters() bool {
	s := c.state()
	if len(s.Outgoing) > 0 {
		// An empty change ends the joint consensus.
		c.proposeConfChange(&pb.ConfChangeV2{}, &state.Change{VoterSet: s.VoterSet})
		return true
	}

	retiring := c.retiring()
	candidates, fit, selfFit := c.candidates(retiring)
	voterLeaves := c.voterLeaves(retiring)
	isVoterOnStandby := func(m *state.Member) bool { return m.Standby && s.IsVoter(m.Disk) }
	if voterLeaves || slices.ContainsFunc(candidates, isVoterOnStandby) {
		// This looks like a rolling restart, which replaces the youngest members last. So prefer
		// the youngest, because they will remain voters longest.
		slices.Reverse(candidates)
	}

	size := largestOdd(min(s.Voters, fit))
	if !selfFit || c.yieldsSingleVote(size, candidates) {
		underWay := c.stepDown()
		if underWay {
			return true
		}
		// No voter can take over. So first add a successor, even if that makes the number of voters
		// even.
		size = max(2, size)
	}

	// Keep failed voters instead of shrinking to a single voter, because they may come back, and a
	// single voter survives no failure.
	isTolerant := len(s.VoterSet) >= minTolerantVoters && s.Voters >= minTolerantVoters
	if isTolerant && fit < minTolerantVoters && !voterLeaves {
		return false
	}
	if 1+len(candidates) < size {
		return false // some fit members are silent; wait until they renew or are expelled
	}
	return c.proposeVoters(choose(s, &c.self, candidates, size))
}

// largestOdd returns the largest odd number that is not above n.
func largestOdd(n int) int { return (n - 1) | 1 }

// candidates returns the other members that could be voters now, oldest first. The result fit
// counts the members that can vote and are not leaving, even silent ones. selfFit says whether that
// includes the coordinator.
func (c *coordinator) candidates(retiring map[*process]bool) (others []*state.Member, fit int, selfFit bool) {
	s := c.state()
	for _, m := range s.Members {
		p := c.byBoot[m.Boot]
		if p.unfit || retiring[p] {
			continue
		}
		fit++
		if m.Disk == c.self.Disk {
			selfFit = true
		} else if s.IsVoter(m.Disk) || c.isResponsive(p) {
			others = append(others, m)
		}
	}
	return others, fit, selfFit
}

// voterLeaves reports whether a voter has left or is about to.
func (c *coordinator) voterLeaves(retiring map[*process]bool) bool {
	return slices.ContainsFunc(c.processes, func(p *process) bool {
		goes := p.leaving || retiring[p]
		return goes && p.record != nil && c.state().IsVoter(p.record.Disk)
	})
}

// yieldsSingleVote reports whether the only other candidate should replace this member as the sole
// voter. The only vote must not stay with a process that may be in a crash loop.
func (c *coordinator) yieldsSingleVote(size int, candidates []*state.Member) bool {
	oneVoteForTwo := size == 1 && len(candidates) == 1
	if !oneVoteForTwo || len(c.state().VoterSet) >= minTolerantVoters {
		return false
	}
	return c.isSteadier(c.byBoot[candidates[0].Boot])
}

// stepDown gives up the coordinator's role. It first grants the leases that members wait for, and
// transfers the role in a later call. It returns false if no voter can take over.
func (c *coordinator) stepDown() (underWay bool) {
	if c.owesLeases() {
		c.readSoon()
		c.soon()
		return true
	}
	return c.handOver()
}

// retiring returns the members that should not be voters, because they have called Leave and may be
// killed while their jobs stop. One of them remains a voter if that allows a larger odd voter set.
// All remain if no other member could replace them.
func (c *coordinator) retiring() map[*process]bool {
	s := c.state()
	retiring := map[*process]bool{}
	var spare *process // the retiring voter that may stay; the coordinator if possible
	staying, successor := 0, false
	for _, p := range c.processes {
		switch {
		case !p.member || p.unfit:
		case p.departs:
			retiring[p] = true
			if s.IsVoter(p.record.Disk) && (spare == nil || p.boot == c.self.Boot) {
				spare = p
			}
		default:
			staying++
			successor = successor || c.isResponsive(p)
		}
	}
	if !successor {
		return nil
	}
	if staying%2 == 0 && staying < s.Voters {
		delete(retiring, spare)
	}
	return retiring
}

// isResponsive reports whether a process has renewed and received answers within candidateSilence.
func (c *coordinator) isResponsive(p *process) bool {
	return c.now-min(p.renewedAt, p.verifiedAt) < candidateSilence(c.lease())
}

// choose returns up to size voters, beginning with the given member. It prefers, in this order:
// members in the zone with the fewest chosen voters, members that store their state, members that
// are not on standby, and current voters. A member on standby may be shutting down.
func choose(s *state.State, first *state.Member, candidates []*state.Member, size int) []*state.Member {
	// Each cost outweighs all those below it together.
	const (
		costOfSameZone = 8 // for each chosen member in the zone
		costOfNoDir    = 4
		costOfStandby  = 2
		costOfNewVoter = 1
	)
	chosen := []*state.Member{first}
	cost := func(m *state.Member) int {
		n := costOfSameZone * count(chosen, func(other *state.Member) bool { return other.Zone == m.Zone })
		if !m.Durable {
			n += costOfNoDir
		}
		if m.Standby {
			n += costOfStandby
		}
		if !s.IsVoter(m.Disk) {
			n += costOfNewVoter
		}
		return n
	}
	for len(chosen) < size && len(candidates) > 0 {
		best := slices.MinFunc(candidates, func(a, b *state.Member) int { return cost(a) - cost(b) })
		chosen = append(chosen, best)
		candidates = slices.DeleteFunc(candidates, func(m *state.Member) bool { return m.Disk == best.Disk })
	}
	return chosen
}

// proposeVoters proposes these members as the voter set, and reports whether that is a change.
func (c *coordinator) proposeVoters(members []*state.Member) bool {
	change := &state.Change{Outgoing: c.state().VoterSet}
	id := c.log.machine.NextVoterID
	cc := &pb.ConfChangeV2{Transition: pb.ConfChangeTransitionJointExplicit.Enum()}
	for _, s := range change.Outgoing {
		if i := slices.IndexFunc(members, func(m *state.Member) bool { return m.Disk == s.Disk }); i >= 0 {
			s.Zone = members[i].Zone
			change.VoterSet = append(change.VoterSet, s)
		} else {
			cc.Changes = append(cc.Changes, &pb.ConfChangeSingle{Type: pb.ConfChangeRemoveNode.Enum(), NodeId: new(s.ID)})
		}
	}
	for _, m := range members {
		if !c.state().IsVoter(m.Disk) {
			change.VoterSet = append(change.VoterSet, state.Voter{ID: id, Name: m.Name, Zone: m.Zone, Disk: m.Disk})
			cc.Changes = append(cc.Changes, &pb.ConfChangeSingle{Type: pb.ConfChangeAddNode.Enum(), NodeId: new(id)})
			id++
		}
	}
	if len(cc.Changes) > 0 {
		c.proposeConfChange(cc, change)
	}
	return len(cc.Changes) > 0
}

// proposeConfChange proposes a change of the voters to Raft. That may fail during a transfer of the
// leadership. The next coordinator then proposes the change again.
func (c *coordinator) proposeConfChange(cc *pb.ConfChangeV2, change *state.Change) {
	cc.Context = wire.EncodeEntry(&state.Entry{Change: change})
	c.raft.ProposeConfChange(cc)
}

// owesLeases reports whether a member still waits for its lease in a view that has just been
// applied. If the coordinator stepped down now, that request would be lost, and the member's old
// lease might end during a slow election.
func (c *coordinator) owesLeases() bool {
	return c.now-c.viewAt < maxHandOverDelay(c.lease()) && slices.ContainsFunc(c.processes, c.awaitsLease)
}

// handOver asks another voter of the view to become the coordinator. It reports whether there is
// one.
func (c *coordinator) handOver() bool {
	retiring := c.retiring()
	mayInherit := func(s state.Voter) bool {
		return slices.ContainsFunc(c.processes, func(p *process) bool {
			isThatVoter := p.member && p.record.Disk == s.Disk
			fit := !p.unfit && !retiring[p]
			return isThatVoter && fit && c.isResponsive(p)
		})
	}
	heirs := slices.DeleteFunc(slices.Clone(c.state().VoterSet), func(s state.Voter) bool {
		return s.Disk == c.self.Disk || !mayInherit(s)
	})
	if len(heirs) > 0 && c.raft.BasicStatus().LeadTransferee == 0 {
		c.raft.TransferLeader(heirs[c.rand.IntN(len(heirs))].ID)
	}
	return len(heirs) > 0
}
