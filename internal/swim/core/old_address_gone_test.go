package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// movedCore returns a core at which the name b has moved from host 2 to host 20, and the check of
// that old address.
func movedCore(t *testing.T, foreign bool) (*Core, time.Time, *oldAddressCheck) {
	s, now := loneCore(func(p *swim.Params) {
		p.ProbeInterval = 0
		p.ForeignTransport = foreign
	})
	s.handleAlive(now, testkit.Alive("b", 3, 2))
	s.handleDead(now, &wire.Dead{Node: []byte("b"), Incarnation: 3, From: []byte("c")})
	now = pass(s, now, 10*time.Second)
	s.handleAlive(now, testkit.Alive("b", 4, 20))
	check := historyOf(s.table.Named("b")).oldAddressCheck
	if check == nil {
		t.Fatal("the old address is not checked")
	}
	return s, now, check
}

func TestOldAddressGetsAPacketOfAForeignTransportOnlyAfterAnAnswer(t *testing.T) {
	for _, answers := range []bool{false, true} {
		s, now, check := movedCore(t, true)
		check.onTimer(s, now)
		s.Dialed(now, s.lastDial, answers)
		if pinged := !check.pinged.IsZero(); pinged != answers {
			t.Errorf("a packet was sent: %v, want %v", pinged, answers)
		}
	}
}

func TestOldAddressIsNotPingedIfAnotherMemberHasIt(t *testing.T) {
	s, now, check := movedCore(t, false)
	s.handleAlive(now, testkit.Alive("successor", 1, 2))
	editDetails(s.table.Named("successor"), func(d details) details { d.unverified = false; return d })
	check.onTimer(s, now)
	if !check.pinged.IsZero() {
		t.Error("the successor was pinged under the old name")
	}
}
