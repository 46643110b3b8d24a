package core

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// A message waits until the state in which it was made is on disk, unless it stays true when a crash undoes the write.
// Only the messages that keep leases alive make use of that exception:
//
//   - A renewal speaks for a process, which a crash ends. The seats and the size of the group need not be stored:
//     a member that forgets them is like one that never heard of them, and no founder may assume that all have.
//   - The answer to a heartbeat says that the voter has not voted in a later term. The term on disk is never the
//     higher one, so that stays true. It acknowledges no entry.
//   - The coordinator's heartbeats and answers tell of its term and of committed entries, so they need both on disk.
//     Votes, entries and their acknowledgements wait, so a majority has stored both. That an entry is committed need
//     not be stored, because each later coordinator finds it in its log, and assumes that all members have leases.
//
// Changes of the committee need one more reason. Raft changes the committee when it applies the entry, and so a voter
// that forgot a commit would restart with an older committee. That is safe only while it is at most one change behind
// its log. The log and the commit index are in one file, and entries wait for that file. So a voter that has stored or
// sent the entry of a change has also stored that the change before it is committed.
//
// Four limits remain. Nothing passes a change of the basis. A State that lets a voter's Leave return waits, because
// a coordinator that forgot it would need that voter again. Nothing passes the write after a failed one, because the
// file is unknown. And nothing passes a write that has taken a whole lease, so that a member whose disk hangs loses
// its office and its seat.
//
// view/model/write.pml has the part of this rule that concerns Raft.

// gate holds the messages that wait for the disk.
type gate struct {
	stored  fileState  // of the last write that succeeded
	writing *fileState // of the write under way, or nil
	covered []Outgoing // wait for that write
	later   []Outgoing // wait for the one after it
	freed   []Outgoing // their write has succeeded
}

// basis is what a later epoch relies on: who is bound to this one, which tokens it must exceed, and how long leases last.
type basis struct {
	disk, epoch, offset, floor uint64
	settings                   state.Settings
}

// fileState is what the rule needs to know of a file, or of the state in memory.
type fileState struct {
	basis
	voterID, term uint64
	last, commit  uint64 // indexes in Raft's log
	applied       *state.State
}

func (c *Core) currentFileState() fileState {
	b := basis{disk: c.self.Disk, epoch: c.epoch, offset: c.offset, floor: c.floor, settings: c.summary.Settings}
	s := fileState{basis: b, applied: noState}
	if v := c.voter; v != nil {
		hard, _, _ := v.log.InitialState()
		s.voterID = v.id
		s.term = hard.GetTerm()
		s.applied = v.state()
		s.last = must(v.log.LastIndex())
		s.commit = hard.GetCommit()
	}
	return s
}

// passes reports whether m may leave during a write. now may be newer than m, which can only hold m back.
func (c *Core) passes(m *wire.Message, now *fileState) bool {
	stored := &c.gate.stored
	hangs := c.now-c.writeAt >= c.summary.Lease
	if hangs || c.writeErr != nil || now.basis != stored.basis {
		return false
	}
	switch {
	case m.Kind == wire.Renew, m.From != c.self.Name: // the latter is only passed on
		return true
	case m.Kind == wire.Answer:
		hasState := m.State != nil || len(m.Changes) > 0
		endsLeave := hasState && dismisses(stored.applied, now.applied)
		return stored.backs(now) && !endsLeave
	case m.Kind == wire.Raft:
		kind := decodeRaft(m.Raft).GetType()
		return kind == pb.MsgHeartbeatResp || (kind == pb.MsgHeartbeat && stored.backs(now))
	}
	return false
}

// backs reports whether the file s has all that a coordinator has decided. In its own term, its log only grows.
func (s *fileState) backs(now *fileState) bool {
	sameTerm := s.voterID == now.voterID && s.term == now.term
	sameTokensAndSettings := s.applied.Offset == now.applied.Offset && s.applied.Settings == now.applied.Settings
	return sameTerm && sameTokensAndSettings && now.commit <= s.last
}

// dismisses reports whether a voter of the State before may go once it knows the State after, see member.left.
func dismisses(before, after *state.State) bool {
	removed := func(s state.Voter) bool { return !after.IsVoter(s.Disk) }
	return len(after.Members) == 0 || slices.ContainsFunc(before.VoterSet, removed) || slices.ContainsFunc(before.Outgoing, removed)
}

// release empties the outbox, and returns the messages that may leave now.
func (c *Core) release() []Outgoing {
	g := &c.gate
	free, fresh := g.freed, c.outbox
	g.freed, c.outbox = nil, nil
	if g.writing == nil {
		return append(free, fresh...)
	}
	now := c.currentFileState()
	for _, out := range fresh {
		switch {
		case c.passes(out.Message, &now):
			free = append(free, out)
		case len(g.covered)+len(g.later) >= maxOutbox:
			c.dropped++
		case c.dirty:
			g.later = append(g.later, out)
		default:
			g.covered = append(g.covered, out)
		}
	}
	return free
}

// wrote ends the write under way, and returns the messages that must be judged again. A failure drops all that wait.
func (g *gate) wrote(err error) (again []Outgoing) {
	if err == nil && g.writing != nil {
		g.stored = *g.writing
		g.freed = g.covered
		again = g.later
	}
	g.writing = nil
	g.covered = nil
	g.later = nil
	return again
}
