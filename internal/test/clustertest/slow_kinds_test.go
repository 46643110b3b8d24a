package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestSlowMembersKeepTheirKeysInOtherClusters(t *testing.T) {
	testkit.Slow(t)
	for name, tt := range map[string]struct {
		size, slow        int
		interval, timeout time.Duration
	}{
		"1 of 2":     {2, 1, time.Second, time.Second / 2},
		"1 of 3":     {3, 1, time.Second, time.Second / 2},
		"2 of 5":     {5, 2, time.Second, time.Second / 2},
		"3 of 8":     {8, 3, time.Second, time.Second / 2},
		"WAN timing": {5, 1, 5 * time.Second, 3 * time.Second},
	} {
		timing := func(c *memberlist.Config) { c.ProbeInterval, c.ProbeTimeout = tt.interval, tt.timeout }
		inShardedCluster(t, name, tt.size, timing, func(c *shardedCluster) {
			link := faults{Latency: tt.interval * 2 / 5}
			for i := range tt.slow {
				c.network.SetLink(memberlisttest.Any, fmt.Sprint("m", i), link)
				c.network.SetLink(fmt.Sprint("m", i), memberlisttest.Any, link)
			}
			time.Sleep(10 * tt.interval)
			share := c.keyShare(60 * tt.interval)
			c.Logf("m0 has its keys for %.3f of the time", share)
			if share < 0.95 || len(c.events.All()) > 0 {
				c.Errorf("want 0.95, and no event: %v", c.events.All())
			}
		})
	}
}

func TestDelayThatComesAndGoesMovesFewKeys(t *testing.T) {
	testkit.Slow(t)
	inShardedCluster(t, "700 ms", 8, nil, func(c *shardedCluster) {
		share := 0.0
		for range 5 {
			for _, link := range []faults{{Latency: 350 * time.Millisecond}, {Latency: time.Millisecond}} {
				c.setLinks(link, link)
				share += c.keyShare(20*time.Second) / 10
			}
		}
		if share < 0.9 || len(c.events.All()) > 0 {
			c.Errorf("m0 has its keys for %.3f of the time; events: %v", share, c.events.All())
		}
	})
}
