package clustertest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// This file tests flap damping in whole clusters.

func TestLongestHoldOfAFlappingMember(t *testing.T) {
	for flapHold, want := range map[time.Duration]time.Duration{0: time.Minute, 30 * time.Second: 10 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			c := memberlisttest.NewCluster(t, 5, func(conf *memberlist.Config) { conf.FlapHold = flapHold })
			for range 15 {
				c.Network.Partition([]string{"n5"})
				time.Sleep(10 * time.Second)
				c.Network.Heal()
				time.Sleep(10 * time.Second)
			}
			time.Sleep(want - 15*time.Second)
			_, before := c.Member("n1").Member("n5")
			time.Sleep(15 * time.Second)
			if _, after := c.Member("n1").Member("n5"); before || !after {
				t.Errorf("FlapHold %v: listed just before %v: %v, and after it: %v", flapHold, want, before, after)
			}
		})
	}
}
