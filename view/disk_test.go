package view_test

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/view"
)

func TestLeaderKeepsItsJobWhileAllWritesAreSlow(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.adjust = func(_ *memberlist.Config, conf *view.Config) { conf.Dir = c.TempDir() }
		c.boot(3)
		turns, _ := c.own(view.Leadership, c.members...)
		job := next(c, turns)
		time.Sleep(lease)
		for _, m := range c.members {
			view.DelayWrites(m.Group, 2*time.Second)
		}
		c.start("late")
		c.within(3*lease, "a view of four", c.whole)
		if job.ctx.Err() != nil {
			c.Error("the leader's job has ended")
		}
	})
}
