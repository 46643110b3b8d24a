package core

import (
	"testing"

	"github.com/swimguard/memberlist/view/internal/wire"
)

func TestLogKeepsFewAppliedEntries(t *testing.T) {
	v := newGroup("a").voter
	for range 3 * keptEntries {
		check(v.raft.Propose(nil))
		v.drain()
	}
	if n := must(v.log.LastIndex()) + 1 - must(v.log.FirstIndex()); n != keptEntries {
		t.Errorf("%d entries", n)
	}
}

func TestUnreadableVoteInTheFileIsRefused(t *testing.T) {
	g, f := newGroup("a"), &wire.File{VoterID: 1}
	g.voter.log.store(f)
	conf := Config{Name: "a", Rand: g.rand, Stored: f}
	if _, err := New(conf, 0); err != nil {
		t.Fatal(err)
	}
	f.HardState = append(f.HardState, 0xff)
	if _, err := New(conf, 0); err == nil {
		t.Error("the voter starts")
	}
}
