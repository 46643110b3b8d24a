package view_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/status/viewstatus"
	"github.com/swimguard/memberlist/view"
)

func (c *cluster) setLoss(m *member, in, out float64) {
	c.network.SetLink(memberlisttest.Any, m.name, memberlisttest.Faults{Latency: ms, Loss: in, StreamLoss: in})
	c.network.SetLink(m.name, memberlisttest.Any, memberlisttest.Faults{Latency: ms, Loss: out, StreamLoss: out})
}

func (c *cluster) checkLeases() {
	for _, m := range c.members {
		if c.logged("lost its lease\" member=" + m.name) {
			c.Fatalf("%s has lost its lease", m.name)
		}
	}
}

func TestKeysOfALossyMemberMoveOnce(t *testing.T) {
	roles := map[string]func(*cluster) *member{
		"member":      func(c *cluster) *member { return c.pick(viewstatus.RoleMember, 1)[0] },
		"coordinator": func(c *cluster) *member { return c.pick(viewstatus.RoleCoordinator, 1)[0] },
		"leader":      func(c *cluster) *member { return c.holder(view.Leadership) },
	}
	losses := []struct{ in, out float64 }{{0.65, 0.65}, {0.8, 0}, {0, 0.8}}
	for _, role := range testkit.Sample(t, slices.Sorted(maps.Keys(roles)), []string{"coordinator"}) {
		for _, loss := range testkit.Sample(t, losses, losses[:1]) {
			t.Run(fmt.Sprint(role, loss), func(t *testing.T) {
				inBubble(t, 8, func(c *cluster) {
					c.boot(8)
					time.Sleep(15 * time.Second)
					defer c.keepsEpoch()()
					sick, before := roles[role](c), c.members[0].View().Number
					c.setLoss(sick, loss.in, loss.out)
					c.forget(sick)
					time.Sleep(time.Minute)
					c.checkLeases()
					if v := c.members[0].View(); v.Number != before+1 || slices.Contains(v.Members, sick.name) || !c.whole() {
						why, _ := c.members[0].list.Explain(sick.name)
						c.Fatalf("%d views, the last with %v; %s: %q", v.Number-before, v.Members, sick.name, why.Cause())
					}
					c.setLoss(sick, 0, 0)
					c.members = append(c.members, sick)
					c.within(45*time.Second, "its return", c.whole)
					if views := sick.View().Number - before; views != 2 {
						c.Errorf("%d views in all", views)
					}
				})
			})
		}
	}
}
