package core

import (
	"testing"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/admit"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// These tests cover the unverified members under "Joining and healing" in docs/protocol.md.

// This file tests the gossip to a member that is not yet verified. The script
// testdata/protocol/unverified.txt tests its probes.

// A new member gets a ping in place of its first gossip, so its ack must bring that gossip, also if
// only the Delegate has something to send.
func TestVerifiedMemberGetsTheBroadcastsThatWaited(t *testing.T) {
	for _, hasDelegate := range []bool{true, false} {
		s, now := loneCore(func(p *swim.Params) { p.Off, p.UserGossip = 0, hasDelegate })
		now = now.Add(admit.NewMemberWindow) // a node that has just started pings no new member first
		s.handleAlive(now, testkit.Alive("new", 1, 2))
		s.ForgetUpdates()
		s.ExpectBroadcasts(now)
		var fx swim.Effects
		take(s, &fx)
		fx.Reset()

		s.verifyByAck(s.table.Named("new"))
		take(s, &fx)
		hasPacket := len(fx.Datagrams) == 1 && fx.Datagrams[0].Room > 0
		if hasPacket != hasDelegate {
			t.Errorf("with a Delegate: %v; a packet for its broadcasts: %v", hasDelegate, hasPacket)
		}
	}
}
