package swim

import "time"

// Keys make the news about a newcomer two to four times as long, and they do not compress. So in a join storm
// gossip sends that news only a few times, and push/pulls fetch the rest: they carry just the keys that are missing.

const (
	// A storm begins when the gossip queue has news about 1/stormShare of the members, and about stormNews
	// members or more. Below that, a push/pull would cost more than it saves.
	stormShare = 8
	stormNews  = 8

	// stormTransmits is how often the news about a newcomer is sent in a storm.
	stormTransmits = 3

	// stormPulls push/pulls follow a storm, each after stormPause to twice that. One is not enough, because
	// the other member may have missed the same news.
	stormPulls = 2
	stormPause = 100 * time.Millisecond
)

// noteStorm reports whether many members join at once. If so, it asks for push/pulls.
func (c *Core) noteStorm(now time.Time) bool {
	lasts := c.rounds.storm == stormPulls // until the first push/pull, even if the queue is short for a moment
	if c.p.PushPullInterval <= 0 || !lasts && c.gossip.len() < max(stormNews, c.table.len()/stormShare) {
		return false
	}
	c.rounds.storm = stormPulls
	c.hurryPushPull(now)
	return true
}

// hurryPushPull brings the next round forward if a storm has asked for one.
func (c *Core) hurryPushPull(now time.Time) {
	if t := &c.pushPullTimer; c.rounds.storm > 0 && t.Scheduled() && t.At().After(now.Add(2*stormPause)) {
		c.pushPullAt(now, now.Add(stormPause+c.randomUpTo(stormPause)))
	}
}
