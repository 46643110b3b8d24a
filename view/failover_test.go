package view_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/status/viewstatus"
)

var (
	members = flag.Int("members", 8, "size of the cluster in the tests of failover, partitions and a mass join")
	runs    = flag.Int("runs", 3, "how often each of their faults is repeated")
)

func (c *cluster) pick(role viewstatus.Role, n int) []*member {
	all := slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return m.Status().Role != role })
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:n]
}

func (c *cluster) silence(victims ...*member) {
	for _, m := range victims {
		c.network.Pause(m.name)
	}
	c.kill(victims...)
}

// keepsEpoch returns a check that no group has been founded meanwhile.
func (c *cluster) keepsEpoch() func() {
	before := c.members[0].View().Epoch
	return func() {
		if c.members[0].View().Epoch != before {
			c.Error("a new epoch has begun")
		}
	}
}

// The core's tests of these names have a stand-in for memberlist. These have its real failure
// detection.

func TestFailover(t *testing.T) {
	testkit.Long(t)
	inBubble(t, *members, func(c *cluster) {
		c.boot(*members)
		time.Sleep(time.Minute)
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
			{"a tenth falls silent", viewstatus.RoleMember, tenth, c.silence, 4500 * ms, 4500 * ms},
			{"the coordinator falls silent", viewstatus.RoleCoordinator, 1, c.silence, 4500 * ms, 4500 * ms},
		} {
			var views, holders []time.Duration
			for range *runs {
				victims, before, began := c.pick(f.role, f.n), c.members[0].View(), time.Now()
				key := keyOf(append([]string{victims[0].name}, before.Members...)...)
				f.end(victims...)
				c.within(f.holders, f.name, c.agree)
				views = append(views, time.Since(began))
				c.within(f.holders-time.Since(began), f.name, func() bool { return c.holder(key) != nil })
				holders = append(holders, time.Since(began))
				if c.members[0].View().Number != before.Number+1 {
					c.Errorf("%s: more than one view", f.name)
				}
				for ; len(c.members) < *members; started++ {
					c.start(fmt.Sprint("m", started))
				}
				time.Sleep(15*time.Second + rand.N(time.Second)) // memberlist limits its fast crash detection
			}
			slices.Sort(views)
			c.Logf("%s: the view after %v (%v), a holder after %v at worst", f.name, views[*runs/2], slices.Max(views), slices.Max(holders))
			if views[*runs/2] > f.view {
				c.Errorf("%s: the median time to the next view is %v, want at most %v", f.name, views[*runs/2], f.view)
			}
		}
		if c.logged("lost its lease") {
			c.Error("a healthy member has lost its lease")
		}
	})
}

func TestPartitions(t *testing.T) {
	for run := range testkit.SampleUnlessRace(t, *runs, 1) {
		inBubble(t, *members, func(c *cluster) {
			c.boot(*members)
			others := (*members - 5) * (1 + run%3) / 3 // up to all that are no voters
			off := slices.Concat(c.pick(viewstatus.RoleCoordinator, 1), c.pick(viewstatus.RoleVoter, 1), c.pick(viewstatus.RoleMember, others))
			var names []string
			for _, m := range off {
				names = append(names, m.name)
				c.forget(m)
			}
			defer c.keepsEpoch()()
			c.network.Partition(names)
			time.Sleep(lease)
			if slices.ContainsFunc(off, func(m *member) bool { return m.Status().LeaseLeft > 0 }) {
				c.Fatal("a lease without a majority")
			}
			c.within(1500*ms, "holders", c.whole)
			time.Sleep(20 * time.Second)
			c.network.Heal()
			c.members = append(c.members, off...)
			c.within(7*time.Second, "one view", c.whole)
		})
	}
}

func TestAnyOfThreeZonesMayFail(t *testing.T) {
	for run := range testkit.SampleUnlessRace(t, *runs, 1) {
		inBubble(t, 1, func(c *cluster) {
			var zones [3][]*member
			for n, i := range rand.Perm(15) { // the first voters may all be in one zone
				c.conf.Zone, c.conf.Expect = fmt.Sprint(i%3), max(0, 1-n)
				zones[i%3] = append(zones[i%3], c.start(fmt.Sprint("m", i)))
				time.Sleep(rand.N(time.Second))
			}
			time.Sleep(2 * lease)
			c.within(0, "one view", c.whole)
			defer c.keepsEpoch()()
			c.silence(zones[run%3]...)
			c.within(4500*ms, "holders", c.whole)
		})
	}
}

func TestMassJoinTakesFewViews(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		before, seed := c.members[0].View().Number, c.members[0].transport.Addr()
		defer c.keepsEpoch()()
		for i := 3; i < max(60, *members); i++ {
			conf := c.listConfig(fmt.Sprint("m", i))
			m := c.startGroup(c.create(conf), conf, c.conf)
			time.AfterFunc(rand.N(time.Second), func() {
				if _, err := m.list.Join([]string{seed}); err != nil {
					c.Error(err)
				}
			})
		}
		began := time.Now()
		c.within(time.Minute, "one view", c.whole)
		views := c.members[0].View().Number - before
		c.Logf("%d members join in %v and %d views", len(c.members), time.Since(began), views)
		if views > 10 {
			c.Error("more than ten views")
		}
		if c.logged("lost its lease") {
			c.Error("a member has lost its lease")
		}
	})
}
