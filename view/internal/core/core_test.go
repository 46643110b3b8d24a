package core

import (
	"io"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

func fillDisk(g *group)       { g.Wrote(io.ErrShortWrite) }
func contradictRaft(g *group) { g.withVoter(func(*voter) { panic("contradiction") }) }

func TestWhichChangesAMemberStores(t *testing.T) {
	var next state.Summary
	outcomes(t, func(g *group) {
		next = g.summary
		next.Rev++
	}, func(g *group) bool {
		g.Handle(&wire.Message{Kind: wire.Hello, Epoch: g.epoch, Summary: &next})
		writes, _ := g.Pending()
		return writes
	}, map[bool]when{false: {"only the number": func(*group) { next.Number++ }}, true: {
		"the size":            func(*group) { next.Size++ },
		"the lease":           func(*group) { next.Lease *= 2 },
		"the voters":          func(*group) { next.VoterSet = next.VoterSet[:1] },
		"an unwritten change": func(g *group) { g.dirty = true },
	}})
}

func TestVoterStandsStillAfterAFailedWrite(t *testing.T) {
	g := newGroup("abc")
	fillDisk(g)
	before := g.currentFileState()
	forNewVoter := &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: new(uint64(2)), To: new(uint64(9)), Term: new(uint64(9))}
	g.Handle(&wire.Message{Kind: wire.Raft, Epoch: g.epoch, ToDisk: g.self.Disk, Raft: must(proto.Marshal(forNewVoter))})
	g.now += testLease / 2
	g.Run()
	if after := g.currentFileState(); after != before || len(g.outbox) > 0 {
		t.Errorf("from %+v to %+v, with %d messages", before, after, len(g.outbox))
	}
}

func TestVoterThatLosesItsStateSendsNothingUnwritten(t *testing.T) {
	outcomes(t, func(g *group) {
		g.self.Durable = true
		g.dirty = true
		g.Take() // begins a write
		g.dirty = true
		g.send("b", g.hello())
		g.Take() // keeps the message for the next write
	}, func(g *group) int {
		g.Wrote(nil)
		g.Take()
		g.Wrote(nil)
		_, sent := g.Take()
		return count(sent, func(out Outgoing) bool { return out.Message.Kind == wire.Hello })
	}, map[int]when{1: {"kept": asItIs}, 0: {"lost": contradictRaft}})
}

func TestDroppedMessagesAreCounted(t *testing.T) {
	outcomes(t, asItIs, func(g *group) int {
		_, dropped := g.Events()
		return dropped
	}, map[int]when{1: {
		"damaged": func(g *group) { g.Handle(&wire.Message{Kind: wire.Raft, Epoch: g.epoch, ToDisk: g.self.Disk}) },
		"too many": func(g *group) {
			g.outbox = make([]Outgoing, maxOutbox)
			g.renewal()
		},
	}})
}
