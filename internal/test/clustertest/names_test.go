package clustertest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// conflicts is a ConflictDelegate that remembers the addresses.
type conflicts struct {
	mu  sync.Mutex
	all []string
}

func (c *conflicts) NotifyConflict(existing, other *memberlist.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all, conflictOf(existing.Address(), other.Address()))
}

func (c *conflicts) has(conflict string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.all, conflict)
}

func conflictOf(existing, other string) string {
	return fmt.Sprintf("%s stays, not %s", existing, other)
}

// twin starts a second node with the name of a member. Faults of the member do not affect it.
func (c *cluster) twin(of *member) *member {
	c.t.Helper()
	twin := c.start(of.name, c.network.Transport("twin"))
	c.remove(slices.Index(c.members, twin))
	return twin
}

// keeps requires that all members list a name at this address.
func (c *cluster) keeps(name, address string) {
	c.t.Helper()
	for _, m := range c.members {
		if node := m.lookup(name); node == nil || node.Address() != address {
			c.t.Errorf("%s sees %v, want %s at %s", m.name, node, name, address)
		}
	}
}

// X2: a member that does not answer for a moment keeps its name, although a second node
// with that name starts meanwhile.
func TestSilentMemberKeepsItsName(t *testing.T) {
	testkit.Heavy(t)
	for _, silence := range []time.Duration{300 * time.Millisecond, 2 * time.Second} {
		inCluster(t, 8, nil, func(t *testing.T, c *cluster) {
			owner := c.members[3]
			address := owner.LocalNode().Address()
			c.network.Pause(owner.name)
			c.twin(owner)
			c.settle(silence)
			c.network.Resume(owner.name)
			c.settle(2 * time.Minute)
			c.keeps(owner.name, address)
			c.quiet()
		})
	}
}

// X2: a member that was cut off until another node got its name has it back soon after it
// is reachable again.
func TestFormerOwnerGetsItsNameBack(t *testing.T) {
	testkit.Heavy(t)
	inCluster(t, 8, nil, func(t *testing.T, c *cluster) {
		owner := c.members[3]
		address := owner.LocalNode().Address()
		c.network.Cut(owner.name, "*")
		c.network.Cut("*", owner.name)
		c.remove(3)
		twin := c.twin(owner)
		c.until(time.Minute, "the twin has the name", func() bool {
			return c.everyone(func(m *member) bool {
				n := m.lookup(owner.name)
				return n != nil && n.Address() == twin.LocalNode().Address()
			})
		})
		// A member that joins now keeps the twin in its list, because the twin is alive.
		c.start("late", c.network.Transport("late"))
		c.remove(len(c.members) - 1)
		c.network.Heal()
		took := c.until(90*time.Second, "the owner has its name back", func() bool {
			return c.everyone(func(m *member) bool { n := m.lookup(owner.name); return n != nil && n.Address() == address })
		})
		t.Log("back after", took)
		c.settle(10 * time.Second)
		for range 5 * 60 * 10 {
			c.settle(100 * time.Millisecond)
			if s := owner.Status(); s.NameTakenBy != "" {
				t.Fatalf("the owner assumes that its name belongs to %s", s.NameTakenBy)
			}
		}
		c.keeps(owner.name, address)
	})
}

// X8, X9: a second node gets the name of a member by mistake. The operators of both learn
// it, and the leave message of the second one changes nothing for the first.
func TestSecondNodeOfANameIsToldAndLeavesNoTrace(t *testing.T) {
	for _, n := range []int{1, 8} {
		told := map[string]*conflicts{}
		edit := func(conf *memberlist.Config) {
			told[conf.Transport.(interface{ Addr() string }).Addr()] = new(conflicts)
			conf.Conflict = told[conf.Transport.(interface{ Addr() string }).Addr()]
		}
		inCluster(t, n, edit, func(t *testing.T, c *cluster) {
			owner := c.members[n-1]
			twin := c.twin(owner)
			right, wrong := owner.LocalNode().Address(), twin.LocalNode().Address()
			c.settle(5 * time.Second)
			for _, address := range []string{right, wrong} {
				if !told[address].has(conflictOf(right, wrong)) {
					t.Errorf("%d members: %s was told %q", n, address, told[address].all)
				}
			}
			if err := twin.Leave(10 * time.Second); err != nil {
				t.Error("Leave:", err)
			}
			twin.Shutdown()
			c.settle(time.Minute)
			c.keeps(owner.name, right)
			c.quiet()
		})
	}
}

// Two clusters become one, and each has a member with the same name. Both members live, and each half keeps the
// member that it knows. The two members must not raise their incarnations against each other without end.
func TestNamesakesOfMergedClustersStayCalm(t *testing.T) {
	inCluster(t, 4, nil, func(t *testing.T, c *cluster) {
		c.start("web", c.network.Transport("web"))
		other := c.create("x0", c.network.Transport("x0"))
		for _, name := range []string{"x1", "web"} {
			if _, err := c.create(name, c.network.Transport("other "+name)).Join([]string{other.LocalNode().Address()}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := other.Join([]string{c.members[0].LocalNode().Address()}); err != nil {
			t.Fatal(err)
		}
		c.settle(time.Minute)
		before := c.network.Stats().Sent
		c.settle(time.Minute)
		if perSecond := float64(c.network.Stats().Sent-before) / 60 / float64(len(c.members)); perSecond > 4 {
			t.Errorf("%.1f packets a second from each member", perSecond)
		}
		c.quiet()
	})
}
