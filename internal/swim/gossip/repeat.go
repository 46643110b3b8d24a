package gossip

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// The transmissions of a node's own update follow each other within milliseconds, and no other node has the update yet. So
// a short outage of its link would take them all. The node therefore sends one more round after a GossipInterval, and a
// last one after the longest outage that it covers:
//
//	update   ▼
//	rounds   │││    │                        │
//	         0    0.2 s                    1.2 s

// shortOutage is the longest outage that an update of this node survives without a push/pull.
const shortOutage = time.Second

// NextRepeat returns when this node's own update from that time is due again. ok is false after the last repeat.
func (p *Pacer) NextRepeat(now, announced time.Time) (due time.Time, ok bool) {
	due = announced.Add(p.params.GossipInterval)
	if !due.After(now) {
		due = p.LastRepeat(announced)
	}
	gossips := 0 < p.params.GossipInterval && p.params.GossipInterval <= shortOutage // some programs set hours to switch gossip off
	return due, due.After(now) && gossips && p.params.Has(swim.MechEagerGossip)
}

// LastRepeat returns the time of the last repeat.
func (p *Pacer) LastRepeat(announced time.Time) time.Time {
	return announced.Add(p.params.GossipInterval + shortOutage)
}
