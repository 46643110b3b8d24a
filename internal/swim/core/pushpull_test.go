package core

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wire"
)

// Updates about members that a node has learned from its join get a third of the usual
// transmissions. Updates about later new members get six sevenths, and updates about the node
// itself get all.
func TestJoiningIsQuiet(t *testing.T) {
	s, now := loneCore(nil)
	states := func(from, to int) (remote []wire.NodeState) {
		for i := from; i < to; i++ {
			remote = append(remote, wire.NodeState{
				Name: fmt.Append(nil, "n", i), Addr: []byte{10, 0, 1, byte(i)}, Port: 7946, Incarnation: 1, Vsn: []byte{1, 5, 2, 0, 0, 0},
			})
		}
		return remote
	}
	origin, _ := s.BeginMerge(netip.Addr{}, true, nil, 99)
	s.Merge(now, origin, states(0, 40)) // X45: all parts of the table are quiet
	s.Merge(now, origin, states(40, 99))
	origin, _ = s.BeginMerge(netip.Addr{}, true, nil, 100)
	s.Merge(now, origin, states(50, 150))
	limit := transmit.Limit(s.p.RetransmitMult, 99)
	for i := range 150 {
		want := limit / newMemberSaving
		switch {
		case i < 40:
			want = transmit.Limit(s.p.RetransmitMult, 41) * 2 / 3
		case i < 99:
			want = limit * 2 / 3
		}
		if got := s.table.Named(fmt.Sprint("n", i)).Update.Transmits(); got != want {
			t.Errorf("n%d: %d of %d transmissions count as made, want %d", i, got, limit, want)
		}
	}
	if got := s.self.Update.Transmits(); got != 0 {
		t.Errorf("the joiner itself: %d", got)
	}
}

// A node that joins a lone node gossips in full, because no third member spreads the updates.
func TestJoiningAnotherThatIsAloneIsNotQuiet(t *testing.T) {
	s, now := loneCore(nil)
	origin, _ := s.BeginMerge(netip.Addr{}, true, nil, 1)
	s.Merge(now, origin, []wire.NodeState{{Name: []byte("b"), Addr: []byte{10, 0, 0, 2}, Port: 7946, Incarnation: 1, Vsn: []byte{1, 5, 2, 0, 0, 0}}})
	if got := s.table.Named("b").Update.Transmits(); got != 0 {
		t.Errorf("%d transmissions count as made", got)
	}
}
