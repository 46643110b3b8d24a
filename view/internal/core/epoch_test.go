package core

import (
	"testing"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

func TestHelloSaysWhetherAMemberCanHelpToFound(t *testing.T) {
	outcomes(t, asItIs, func(g *group) wire.Flags { return g.hello().Flags & (wire.Unfit | wire.Leaving) }, map[wire.Flags]when{
		0:            {"a drain with a lease": (*group).hang},
		wire.Unfit:   {"a failed write": fillDisk},
		wire.Leaving: {"Leave": (*group).Leave},
	})
}

func TestHelloTellsWhatAVoterHasStored(t *testing.T) {
	behindItsVoter := func(g *group) { g.summary.Rev = 4 }
	outcomes(t, behindItsVoter, func(g *group) uint64 { return g.hello().Summary.Rev }, map[uint64]when{
		5: {"written": asItIs},
		4: {"a failed write": fillDisk},
	})
}

func TestEffectsOfAHello(t *testing.T) {
	type effects struct{ adopts, warns, answers, follows bool }
	running := state.Summary{Rev: 5, Number: 5, Size: 3}
	empty := state.Summary{Rev: 5, Number: 5}
	for name, tt := range map[string]struct {
		epoch   uint64
		flags   wire.Flags
		outline state.Summary
		want    effects
	}{
		"a call":                       {100, wire.Call, running, effects{follows: true}},
		"a member is behind":           {100, wire.Leaving, state.Summary{Rev: 4}, effects{answers: true}},
		"an earlier epoch":             {99, 0, running, effects{answers: true}},
		"an earlier epoch calls":       {99, wire.Call, running, effects{warns: true, answers: true}},
		"a later epoch":                {101, 0, running, effects{adopts: true, warns: true}},
		"one without a view":           {101, 0, state.Summary{Rev: 1, Size: 3}, effects{adopts: true}},
		"one that all have left":       {101, wire.Leaving, empty, effects{}},
		"one that a member is joining": {101, 0, empty, effects{adopts: true, warns: true}},
	} {
		g := newGroup("abc")
		g.Handle(&wire.Message{Kind: wire.Hello, From: "b", Epoch: tt.epoch, Flags: tt.flags, Summary: &tt.outline})
		got := effects{
			adopts:  g.epoch != 100,
			warns:   g.noted(EpochsMet),
			answers: len(g.outbox) > 0 && g.outbox[0].Message.Kind == wire.Hello,
			follows: g.m.coordinator == "b",
		}
		if got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestJobOfAnEarlierEpochKeepsViewsFromSettling(t *testing.T) {
	g := newGroup("abc")
	g.lead()
	g.adopt(200, &g.s.Summary)
	g.m.handleAnswer(&wire.Message{State: g.s})
	if r := g.renewal(); r.Acked != 0 {
		t.Errorf("view %d is acknowledged", r.Acked)
	}
}
