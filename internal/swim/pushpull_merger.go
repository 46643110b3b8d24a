package swim

import "time"

// When two clusters become one, the members of a small part hear of the other part from one node only. Most of
// that node's gossip goes to the other part, which needs none of it, and a member that it misses would wait for its
// next push/pull. So that node exchanges tables with some members of its own part at once.

// mergerPartners is how many members get such a push/pull. In a larger part, their gossip reaches the rest.
const mergerPartners = 4

// OwnPart returns the members for TellOfMerger. It must be called before the other cluster's table is merged.
func (c *Core) OwnPart(now time.Time) (some []Endpoint) {
	if c.p.PushPullInterval <= 0 || c.leaving || c.overloaded() {
		return nil
	}
	for _, m := range c.pushPullTargets(now, mergerPartners) {
		some = append(some, m.endpoint())
	}
	return some
}

// TellOfMerger begins a push/pull with each of these members. These belong to no round, and carry no user state.
func (c *Core) TellOfMerger(now time.Time, members []Endpoint) {
	for _, to := range members {
		c.dial(now, Dial{Kind: DialPushPull, To: to, Peek: true}, nil)
	}
}
