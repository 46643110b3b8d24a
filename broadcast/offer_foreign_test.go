package broadcast

import (
	"testing"
	"time"
)

func TestClaimProlongsOffersOnAForeignTransport(t *testing.T) {
	const claimAt = repairTime / 2
	c := coreThatHasLost("me", "peer")
	c.foreignTransport = true
	c.setMembers(start, nodesNamed("me", "peer"), nodesNamed("me", "peer"))
	c.setMembers(start, nodesNamed("me"), nodesNamed("me"))
	peer := coreThatHasLost("peer", "me")
	c.send(start, nil)
	var lastOffer time.Duration
	for at := time.Duration(0); at < keepTime; at += tickInterval {
		now := start.Add(at)
		c.sendOffers(now)
		if len(c.sends) > 0 {
			lastOffer = at
		}
		if at == claimAt {
			pass(now, c, peer)
			pass(now, peer, c)
		}
		c.sends = nil // all other packets are lost, so the peer still lacks the message
	}
	if want := claimAt + repairTime; (lastOffer - want).Abs() > tickInterval {
		t.Errorf("with a claim at %v, the last offer is at %v, want it within a tick of %v", claimAt, lastOffer, want)
	}
}
