package view_test

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/status/viewstatus"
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
			view.BeforeWrites(m.Group, stall(2*time.Second, nil))
		}
		c.start("late")
		c.within(3*lease, "a view of four", c.whole)
		if job.ctx.Err() != nil {
			c.Error("the leader's job has ended")
		}
	})
}

func stall(d time.Duration, result error) func() error {
	return func() error {
		time.Sleep(d)
		return result
	}
}

// duringWrite calls f while a member has begun a write with that fault. It does so for a coordinator and another voter,
// among three voters and among five, of which two have no Dir. The group must then be whole, in the same epoch.
func duringWrite(t *testing.T, sizes []int, fault func() error, f func(*cluster, *member)) {
	for _, size := range sizes {
		for _, role := range []viewstatus.Role{viewstatus.RoleCoordinator, viewstatus.RoleVoter} {
			t.Run(fmt.Sprint(role, " of ", size), func(t *testing.T) {
				inBubble(t, 3, func(c *cluster) {
					m := c.bootWithDirs(size, role)
					epoch, began := m.Status().Epoch, make(chan bool, 1)
					view.BeforeWrites(m.Group, func() error {
						if len(began) == 0 {
							began <- true
						}
						return fault()
					})
					c.start("late")
					next(c, began)
					f(c, m)
					c.within(5*lease, "a view of all", c.whole)
					if c.members[0].Status().Epoch != epoch {
						c.Error("a new epoch has begun")
					}
				})
			})
		}
	}
}

// bootWithDirs gives the first three members a Dir, and returns one of them with that role.
func (c *cluster) bootWithDirs(size int, role viewstatus.Role) *member {
	dir := c.TempDir()
	c.adjust = func(lc *memberlist.Config, conf *view.Config) {
		if lc.Name != "m3" && lc.Name != "m4" {
			conf.Dir = filepath.Join(dir, lc.Name)
		}
	}
	c.boot(3)
	for i := 3; i < size; i++ {
		c.start(fmt.Sprint("m", i))
	}
	time.Sleep(2 * lease)
	if voters := c.members[0].Status().Voters; len(voters) != size {
		c.Fatal("the voters are ", voters)
	}
	return c.members[slices.IndexFunc(c.members[:3], func(m *member) bool { return m.Status().Role == role })]
}

// keepLeases fails if one of these members is without a lease in that time, or if there are two leaders.
func (c *cluster) keepLeases(d time.Duration, members []*member) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * ms) {
		c.holder(view.Leadership)
		for _, m := range members {
			if why := m.Status().NoLease; why != "" {
				c.Fatalf("%s: %s", m.name, why)
			}
		}
	}
}

func TestVoterWhoseWritesFailLosesItsVote(t *testing.T) {
	sizes := testkit.SampleUnlessRace(t, []int{3, 5}, []int{3})
	duringWrite(t, sizes, stall(100*ms, io.ErrShortWrite), func(c *cluster, m *member) {
		c.keepLeases(3*lease, c.members[:3])
		if s := m.Status(); s.StoreError == "" || s.Role != viewstatus.RoleMember {
			c.Errorf("StoreError = %q, Role = %v; want an error, and a member without a vote", s.StoreError, s.Role)
		}
	})
}

func TestGroupGoesOnWithoutAVoterWhoseWriteHangs(t *testing.T) {
	sizes := testkit.SampleUnlessRace(t, []int{3, 5}, []int{3})
	duringWrite(t, sizes, stall(6*lease, nil), func(c *cluster, m *member) {
		c.forget(m)
		c.keepLeases(4*lease, c.members[:2])
		if !c.whole() {
			c.Errorf("the others have no agreed view with all leases:\n%s", c.log.String())
		}
		if m.Status().LeaseLeft > 0 {
			c.Errorf("the voter whose write hangs has a lease for %v, want none", m.Status().LeaseLeft)
		}
		c.kill(m)
	})
}

func TestShutdownWaitsForItsWrite(t *testing.T) {
	testkit.Long(t)
	for _, result := range []error{nil, io.ErrShortWrite} {
		duringWrite(t, []int{3, 5}, stall(time.Second, result), func(c *cluster, m *member) {
			began := time.Now()
			c.check(m.Shutdown())
			if took := time.Since(began); took != time.Second {
				c.Error("Shutdown took ", took)
			}
			c.kill(m)
			c.start(m.name)
		})
	}
}

func TestLeaveDuringAWrite(t *testing.T) {
	testkit.Long(t)
	for _, result := range []error{nil, io.ErrShortWrite} {
		duringWrite(t, []int{3, 5}, stall(time.Second, result), func(c *cluster, m *member) {
			c.check(m.Leave(c.Context()))
			c.kill(m)
		})
	}
}
