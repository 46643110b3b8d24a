package core

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// A crash must not undo what a member has told others. So a message waits until the state that
// produced it is on disk, unless the message stays true when a crash loses the write. Only the
// messages that keep leases alive use that exception, so that a slow disk ends no lease:
//
//   - A renewal describes a process, and a crash ends that process. The voter set and the size of
//     the group need not be stored first: a member that forgets them is like one that never learned
//     them, and no founder may assume that all members know them.
//   - The answer to a heartbeat says that the voter has not voted in a later term. That stays true,
//     because the term on disk is never above the one in memory. The answer acknowledges no entry.
//   - The coordinator's heartbeats and answers refer to its term and to committed entries, so both
//     must be on disk. Votes, entries and their acknowledgements always wait, so a majority has
//     stored both. The commit index need not be stored, because each later coordinator finds the
//     entry in its log, and assumes that all members have leases.
//
// A change of the voters needs one more argument. Raft changes the voters when it applies the
// entry, so a voter that forgot a commit would restart with an older voter set. That is safe only
// while the set is at most one change behind the log. This holds, because the log and the commit
// index are in one file, and entries wait for that file: a voter that has stored or sent the entry
// of a change has also stored that the previous change is committed.
//
// The exception does not apply in four cases:
//
//   - The write changes a field of the type basis.
//   - The message has a State that lets a voter's Leave return. A coordinator that forgot this
//     State would need that voter again.
//   - The previous write has failed, so the contents of the file are unknown.
//   - The write has taken a whole lease. A member whose disk hangs thus stops being the coordinator
//     and a voter.
//
// view/model/write.pml models the part of this rule that concerns Raft.

// gate holds the messages that wait for the disk.
type gate struct {
	stored  fileState  // what the last successful write has stored
	writing *fileState // what the write in progress stores, or nil
	covered []Outgoing // messages that wait for the write in progress
	later   []Outgoing // messages that wait for the next write
	freed   []Outgoing // messages whose write has succeeded
}

// basis is the state that must be on disk before any message is sent, because a later bootstrap
// relies on it: this member's group, the fencing tokens to exceed, and the length of a lease.
type basis struct {
	disk, epoch, offset, floor uint64
	settings                   state.Settings
}

// fileState summarizes the state on disk or in memory. Comparing the two shows which messages must
// wait for a write.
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

// passes reports whether m may be sent while a write is in progress. The parameter now is the state
// in memory. If that is newer than m, the worst result is a needless delay.
func (c *Core) passes(m *wire.Message, now *fileState) bool {
	stored := &c.gate.stored
	hangs := c.now-c.writeAt >= c.summary.Lease
	if hangs || c.writeErr != nil || now.basis != stored.basis {
		return false
	}
	switch {
	case m.Kind == wire.Renew, m.From != c.self.Name: // a renewal, or a forwarded message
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

// backs reports whether the state on disk, s, is recent enough for the coordinator to send. s must
// have the same term, token offset and settings as the state in memory, and all committed entries.
// Comparing indexes is enough, because a leader's log only grows during its term.
func (s *fileState) backs(now *fileState) bool {
	sameTerm := s.voterID == now.voterID && s.term == now.term
	sameTokensAndSettings := s.applied.Offset == now.applied.Offset && s.applied.Settings == now.applied.Settings
	return sameTerm && sameTokensAndSettings && now.commit <= s.last
}

// dismisses reports whether the change from before to after can let a voter's Leave return: it
// removes a voter, or leaves the view empty.
func dismisses(before, after *state.State) bool {
	removed := func(s state.Voter) bool { return !after.IsVoter(s.Disk) }
	return len(after.Members) == 0 || slices.ContainsFunc(before.VoterSet, removed) || slices.ContainsFunc(before.Outgoing, removed)
}

// release empties the outbox. It returns the messages that may be sent now, and holds the others
// until the disk write has ended.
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

// wrote ends the disk write in progress, and returns the messages that may have to wait for
// another. A failed write drops all waiting messages.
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
