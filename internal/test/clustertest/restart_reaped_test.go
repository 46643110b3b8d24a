package clustertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// lateRestart is a restart just after GossipToTheDeadTime. Most members have reaped the former
// process by then, but one has learned of its end late, and still lists it as gone.
type lateRestart struct {
	members    int
	together   int // how many members restart
	wan        bool
	killed     bool
	newAddress bool
	trust      trust
}

func TestRestartJustAfterReaping(t *testing.T) {
	testkit.Slow(t)
	var all []lateRestart
	for _, members := range testkit.Sample(t, []int{3, 8, 40}, []int{3, 8}) {
		for i := range 16 {
			r := lateRestart{members: members, together: min(4, members-2), wan: i&1 != 0, killed: i&2 != 0, newAddress: i&4 != 0}
			if i&8 != 0 {
				r.trust = authorityRequired
			}
			all = append(all, r)
		}
	}
	for _, r := range all {
		t.Run(fmt.Sprintf("%+v", r), func(t *testing.T) { r.run(t, 2) })
	}
}

func TestManyRestartsJustAfterReaping(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	const restarts = 200
	for _, together := range []int{1, 4} {
		t.Run(fmt.Sprint(together, " at a time"), func(t *testing.T) {
			lateRestart{members: 40, together: together}.run(t, restarts/together)
		})
	}
}

func (r lateRestart) edit(conf *memberlist.Config) {
	if r.wan {
		wan := memberlist.DefaultWANConfig()
		wan.Name = conf.Name
		wan.Transport = conf.Transport
		wan.Events = conf.Events
		wan.Logger = conf.Logger
		*conf = *wan
	}
	conf.Wires = 2 // as on real sockets
	r.trust.edit(conf)
}

func (r lateRestart) run(t *testing.T, rounds int) {
	inCluster(t, r.members, r.edit, func(t *testing.T, c *cluster) {
		rng := rand.New(rand.NewPCG(uint64(r.members), uint64(r.together)))
		c.settle(time.Minute)
		for round := 0; round < rounds && !t.Failed(); round++ {
			r.round(c, rng)
		}
	})
}

// round restarts the members that have run longest, except the seed.
func (r lateRestart) round(c *cluster, rng *rand.Rand) {
	t := c.t
	conf := memberlist.DefaultLANConfig()
	r.edit(conf)
	var stopped []*member
	for range r.together {
		stopped = append(stopped, c.remove(1))
	}
	late := c.members[1+rng.IntN(len(c.members)-1)]
	c.network.Cut(late.name, memberlisttest.Any)
	c.network.Cut(memberlisttest.Any, late.name)
	healed := time.AfterFunc(3*time.Second, c.network.Heal)
	defer healed.Stop()
	for _, m := range stopped {
		go r.stop(m)
	}
	c.until(time.Minute, "the seed has removed the members that have stopped", func() bool {
		return !slices.ContainsFunc(stopped, func(m *member) bool { return c.members[0].lookup(m.name) != nil })
	})
	latest := []time.Duration{3 * time.Second, 10 * time.Second}[rng.IntN(2)]
	c.settle(conf.GossipToTheDeadTime + time.Duration(rng.Int64N(int64(latest))))

	for _, m := range c.members {
		m.events.Reset()
	}
	for _, old := range stopped {
		if r.newAddress {
			c.start(old.name, c.newAddress(old.name))
		} else {
			c.start(old.name, c.network.Transport(old.name))
		}
	}
	c.settle(2 * time.Second)
	for _, m := range c.members {
		for _, old := range stopped {
			if m.lookup(old.name) == nil {
				t.Errorf("%s does not list %s 2 s after its Join; %s was cut off", m.name, old.name, late.name)
			}
		}
	}
	c.settle(15 * conf.ProbeInterval)
	c.quiet()
	c.all(r.members)
}

func (r lateRestart) stop(m *member) {
	if r.killed {
		m.transport.Shutdown()
	} else {
		m.Leave(5 * time.Second)
	}
	m.Shutdown()
}
