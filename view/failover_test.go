package view_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/status/viewstatus"
)

var (
	members = flag.Int("members", 8, "size of the cluster in TestFailover")
	runs    = flag.Int("runs", 3, "how often TestFailover repeats each fault")
)

func (c *cluster) pick(role viewstatus.Role, n int) []*member {
	all := slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return m.Status().Role != role })
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:n]
}

// The core's test of this name has a stand-in for memberlist. This one has the real verdicts.
func TestFailover(t *testing.T) {
	inBubble(t, *members, func(c *cluster) {
		c.boot(*members)
		time.Sleep(time.Minute)
		silence := func(victims ...*member) {
			for _, m := range victims {
				c.network.Pause(m.name)
			}
			c.kill(victims...)
		}
		leave := func(victims ...*member) { c.check(victims[0].Leave(c.Context())); c.kill(victims...) }
		tenth, started := min(10, max(2, *members/10)), *members
		for _, f := range []struct {
			name          string
			role          viewstatus.Role
			n             int
			end           func(...*member)
			view, holders time.Duration // the median, and the worst
		}{
			{"a member is killed", viewstatus.RoleMember, 1, c.kill, 300 * ms, 3500 * ms},
			{"the coordinator is killed", viewstatus.RoleCoordinator, 1, c.kill, 300 * ms, 3500 * ms},
			{"a tenth is killed", viewstatus.RoleMember, tenth, c.kill, 300 * ms, 3500 * ms},
			{"the coordinator leaves", viewstatus.RoleCoordinator, 1, leave, 200 * ms, 200 * ms},
			{"the coordinator falls silent", viewstatus.RoleCoordinator, 1, silence, 4500 * ms, 4500 * ms},
		} {
			var views, holders []time.Duration
			for range *runs {
				victims, before, began := c.pick(f.role, f.n), c.members[0].View(), time.Now()
				key := keyOf(append([]string{victims[0].name}, before.Members...)...)
				f.end(victims...)
				c.within(f.holders, f.name, c.agree)
				views = append(views, time.Since(began))
				c.within(f.holders-time.Since(began), f.name, func() bool { return c.holder(key) != nil })
				if holders = append(holders, time.Since(began)); c.members[0].View().Number != before.Number+1 {
					c.Errorf("%s: more than one view", f.name)
				}
				for ; len(c.members) < *members; started++ {
					c.start(fmt.Sprint("m", started))
				}
				time.Sleep(15*time.Second + rand.N(time.Second)) // memberlist limits its quick verdicts
			}
			slices.Sort(views)
			if c.Logf("%s: the view after %v (%v), a holder after %v at worst", f.name, views[*runs/2], slices.Max(views), slices.Max(holders)); views[*runs/2] > f.view {
				c.Fail()
			}
		}
		if c.logged("lost its lease") {
			c.Error("a healthy member has lost its lease")
		}
	})
}
