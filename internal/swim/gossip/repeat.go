package gossip

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// The manual describes this under "Short outages" in docs/protocol.md.

// The transmissions of a node's own update follow each other within milliseconds, and no other node
// has the update yet. A short outage of the node's link would lose them all. So the node sends one
// more round after a GossipInterval, and a last one swim.ShortOutage after that:
//
//	update   ▼
//	rounds   │││    │                        │
//	         0    0.2 s                    1.2 s
//
// A repair by checksum and push/pull cannot replace this. It is too slow
// (TestUpdatesSurviveAShortOutage), and a node that has left runs none.

// NextRepeat returns when to gossip this node's own update again, in case a short outage has lost
// it. announced is when it was first sent. ok is false after the last repeat. A leaving node
// repeats every GossipInterval, because its process may exit at any time.
func (p *Pacer) NextRepeat(now, announced time.Time, leaving bool) (due time.Time, ok bool) {
	due = p.LastRepeat(announced)
	soon := now.Add(p.params.GossipInterval)
	if (leaving || now.Equal(announced)) && soon.Before(due) {
		due = soon
	}
	// Some programs set an interval of hours to switch gossip off. They get no repeats.
	gossips := 0 < p.params.GossipInterval && p.params.GossipInterval <= swim.ShortOutage
	return due, due.After(now) && gossips && p.params.Has(swim.MechEagerGossip)
}

// LastRepeat returns when an update about this node, first sent at announced, is last repeated.
func (p *Pacer) LastRepeat(announced time.Time) time.Time {
	return announced.Add(p.params.GossipInterval + swim.ShortOutage)
}
