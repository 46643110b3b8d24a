package core

import (
	"math"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/swimguard/memberlist/view/internal/wire"
)

func encodeRaft(kind pb.MessageType, from, to, term uint64) []byte {
	return must(proto.Marshal(&pb.Message{Type: &kind, From: &from, To: &to, Term: &term}))
}

func (g *group) receiveRaft(b []byte) {
	g.Handle(&wire.Message{Kind: wire.Raft, Epoch: g.epoch, From: "b", Disk: 2, ToDisk: g.self.Disk, Raft: b})
}

// followB makes the group's voter a follower in term 3.
func (g *group) followB() { g.receiveRaft(encodeRaft(pb.MsgHeartbeat, 2, 1, 3)) }

func TestMalformedRaftMessageIsDropped(t *testing.T) {
	for name, b := range map[string][]byte{
		"a broken end":        append(encodeRaft(pb.MsgHeartbeat, 2, 1, 3), 0xff),
		"no sender":           encodeRaft(pb.MsgHeartbeat, 0, 1, 3),
		"no recipient":        encodeRaft(pb.MsgHeartbeat, 2, 0, 3),
		"no term":             encodeRaft(pb.MsgHeartbeat, 2, 1, 0),
		"an impossible voter": encodeRaft(pb.MsgHeartbeat, 2, math.MaxUint64, 3),
	} {
		g := newGroup("abc")
		g.receiveRaft(b)
		if g.dropped != 1 || g.voter.coordinator != g.co {
			t.Errorf("%s: %d dropped, notes %v", name, g.dropped, g.events)
		}
	}
}

func TestVoterDoesNotAnswerForItsFormerID(t *testing.T) {
	for voterID, want := range map[uint64]string{1: "", 4: "b"} {
		g := newGroup("abc")
		g.voter = newVoter(&g.node, 4, emptyLog())
		g.receiveRaft(encodeRaft(pb.MsgVote, 2, voterID, 3))
		if got := g.takeRecipients(); got != want {
			t.Errorf("a request to voter %d: answers to %q, want %q", voterID, got, want)
		}
	}
}

func TestWhatPostponesAnElection(t *testing.T) {
	receive := func(kind pb.MessageType, from, term uint64) func(*group) {
		return func(g *group) { g.receiveRaft(encodeRaft(kind, from, 1, term)) }
	}
	outcomes(t, func(g *group) {
		g.followB()
		g.now = g.voter.electAt
	}, func(g *group) bool { return g.voter.electAt > g.now }, map[bool]when{
		true: {
			"the leader's entries":  receive(pb.MsgApp, 2, 3),
			"the leader's snapshot": receive(pb.MsgSnap, 2, 3),
			"a later term":          receive(pb.MsgAppResp, 3, 4),
		},
		false: {
			"a former leader's heartbeat": receive(pb.MsgHeartbeat, 3, 2),
			"the leader campaigns again":  receive(pb.MsgPreVote, 2, 4),
		},
	})
}

func TestWhichChangeOfPeersExpeditesAnElection(t *testing.T) {
	peers := func(before, after string) func(*group) {
		return func(g *group) {
			g.peers = strings.Split(before, "")
			g.SetPeers(strings.Split(after, ""), nil)
		}
	}
	expedited := func(g *group) bool { return g.voter.electAt < g.now+g.voter.timeout() }
	outcomes(t, (*group).followB, expedited, map[bool]when{
		true:  {"the leader goes": peers("abc", "ac")},
		false: {"a voter returns": peers("ab", "abc"), "the leader was never listed": peers("ac", "acd")},
	})
	outcomes(t, func(g *group) {
		g.followB()
		check(g.voter.raft.ForgetLeader())
	}, expedited, map[bool]when{
		true:  {"no leader, and a voter returns": peers("a", "ac")},
		false: {"no leader, and another member returns": peers("a", "ad")},
	})
}

func TestFormerVoterCampaignsOnlyWithoutALease(t *testing.T) {
	for leased, want := range map[bool]raft.StateType{true: raft.StateFollower, false: raft.StatePreCandidate} {
		g := newGroup("abc")
		g.followB()
		g.summary.VoterSet = g.summary.VoterSet[1:]
		for range 2 {
			g.now += testLease
			g.voter.run(leased)
		}
		if got := g.voter.raft.BasicStatus().RaftState; got != want {
			t.Errorf("leased %v: %v", leased, got)
		}
	}
}

func TestElectedVoterCoordinatesOnlyOnceAnEntryOfItsTermIsApplied(t *testing.T) {
	g := newGroup("abc")
	g.followB()
	g.receiveRaft(encodeRaft(pb.MsgTimeoutNow, 2, 1, 3))
	g.receiveRaft(encodeRaft(pb.MsgVoteResp, 2, 1, 4))
	if g.voter.leader() != "a" || g.voter.coordinator != nil {
		t.Fatalf("the leader is %q, and the coordinator %+v", g.voter.leader(), g.voter.coordinator)
	}
	stored := unmarshal(encodeRaft(pb.MsgAppResp, 2, 1, 4), new(pb.Message))
	stored.Index = new(g.currentFileState().last)
	g.receiveRaft(must(proto.Marshal(stored)))
	if g.voter.coordinator == nil {
		t.Error("no coordinator, although a majority has the entry")
	}
}

func TestOnlyItsOwnWriteCommitsASoleVotersEntry(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*fileState)
		unapplied uint64
	}{
		"its own":           {func(*fileState) {}, 0},
		"of another disk":   {func(s *fileState) { s.disk++ }, 1},
		"of a former epoch": {func(s *fileState) { s.epoch-- }, 1},
		"before any term":   {func(s *fileState) { s.term = 0 }, 1},
	} {
		g := newGroup("a")
		g.self.Durable = true
		check(g.voter.raft.Propose(nil))
		g.voter.drain()
		written := g.currentFileState()
		c.change(&written)
		g.voter.acknowledge(&written)
		if got := g.voter.log.unapplied(); got != c.unapplied {
			t.Errorf("%s: %d entries wait", name, got)
		}
	}
}

func TestReplicationGoesOnAfterALostSnapshot(t *testing.T) {
	g := newGroup("abc")
	check(g.voter.log.Compact(g.voter.log.applied))
	for _, want := range []pb.MessageType{pb.MsgSnap, pb.MsgApp} {
		g.receiveRaft(encodeRaft(pb.MsgHeartbeatResp, 2, 1, 2))
		if got := decodeRaft(g.lastSent().Raft).GetType(); got != want {
			t.Errorf("sent %v, want %v", got, want)
		}
	}
}
