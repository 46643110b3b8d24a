package serf

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestEventsArriveWhileManyAreCutOff(t *testing.T) {
	testkit.Heavy(t)
	for _, size := range testkit.Sample(t, []int{9, 33, 64, 200}, []int{33}) {
		run(t, func(c cluster) {
			nodes := c.form(size)
			healthy := nodes[:size-size/3]
			var away []string
			for _, n := range nodes[len(healthy):] {
				away = append(away, n.name)
			}
			c.Partition(away)
			// Gossip then misses one member in a thousand. Here it misses every third, and has no second chance.
			for i := 1; i < len(healthy); i += 3 {
				c.Cut(memberlisttest.Any, healthy[i].name)
			}
			for i := range 5 {
				c.must(healthy[0].UserEvent(fmt.Sprint("e", i), nil, false))
			}
			pass(time.Second)
			for _, n := range healthy {
				c.Mend(memberlisttest.Any, n.name)
			}
			pass(29 * time.Second)
			for _, n := range healthy {
				c.equal(fmt.Sprint("events at ", n.name, " of ", size), len(n.told("user ")), 5)
			}
		})
	}
}

func TestSuspicionRepeatsNoEventForARestartedMember(t *testing.T) {
	noReplay := func(conf *Config) { conf.NoReplay = true }
	for range 5 {
		run(t, func(c cluster) {
			nodes := c.form(5, noReplay)
			c.must(nodes[0].UserEvent("deploy", nil, false))
			pass(10 * time.Second)
			nodes[3].Shutdown()
			nodes[4].Shutdown()
			restarted := c.start("n4", noReplay)
			pass(3 * time.Second)
			_, err := restarted.Join(nodes[0].address(), true)
			c.must(err)
			pass(time.Minute)
			c.equal("events", restarted.told("user "), []string{})
		})
	}
}
