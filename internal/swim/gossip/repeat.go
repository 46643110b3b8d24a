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
//
// A repair of the list is too slow for TestUpdatesSurviveAShortOutage, and a node that has left makes none.

// NextRepeat returns when this node's own update from that time is due again. ok is false after the last repeat.
// A node that leaves repeats in each interval, because its process may not run for that long.
func (p *Pacer) NextRepeat(now, announced time.Time, leaving bool) (due time.Time, ok bool) {
	due = p.LastRepeat(announced)
	soon := now.Add(p.params.GossipInterval)
	if (leaving || now.Equal(announced)) && soon.Before(due) {
		due = soon
	}
	gossips := 0 < p.params.GossipInterval && p.params.GossipInterval <= swim.ShortOutage // some programs set hours to switch gossip off
	return due, due.After(now) && gossips && p.params.Has(swim.MechEagerGossip)
}

// LastRepeat returns the time of the last repeat.
func (p *Pacer) LastRepeat(announced time.Time) time.Time {
	return announced.Add(p.params.GossipInterval + swim.ShortOutage)
}
