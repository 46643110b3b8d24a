package swim

import "time"

// admits reports whether one more unknown member may come. Gossip and push/pulls are counted
// apart, so forged packets do not keep out the members that push/pulls bring.
func (c *Core) admits(now time.Time) bool {
	most := max(maxNewcomers, c.table.len())
	if !c.merging {
		return c.newcomers.admit(now, most)
	}
	return c.origin.asked || c.merged.admit(now, most)
}

// newcomers counts how many more unknown members may come within newcomerTime.
type newcomers struct {
	since  time.Time
	left   int32
	earned int32 // see earn
}

// admit counts one more newcomer. It returns false if there were more than most lately.
func (n *newcomers) admit(now time.Time, most int) bool {
	if now.Sub(n.since) >= newcomerTime {
		*n = newcomers{since: now, left: int32(most)}
	}
	if n.left == 0 {
		return false
	}
	n.left--
	return true
}

// earn makes room for more newcomers, because one of them has answered this node.
func (n *newcomers) earn() {
	if n.earned < maxEarned {
		n.earned += earnedByAnswer
		n.left += earnedByAnswer
	}
}
