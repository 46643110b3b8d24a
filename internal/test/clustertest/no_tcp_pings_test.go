package clustertest

import (
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// expectNoHiding waits for d, and requires that no member hides m0 meanwhile.
func (c *shardedCluster) expectNoHiding(d time.Duration) {
	for range d / time.Second {
		time.Sleep(time.Second)
		for _, list := range c.lists {
			if why, _ := list.Explain("m0"); why.LossPercent > 0 {
				c.Fatalf("%v hides m0, which %s", list, why.Cause())
			}
		}
	}
}

// limitedUDP sends five packets a second, and drops the rest.
type limitedUDP struct {
	*memberlisttest.Transport
	mu     sync.Mutex
	second int64
	sent   int
}

func (l *limitedUDP) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now().Unix(); now != l.second {
		l.second, l.sent = now, 0
	}
	l.sent++
	if l.sent > 5 {
		return time.Now(), nil
	}
	return l.Transport.WriteToAddress(b, to)
}

func TestLossOfUDPHidesNobodyWithoutTCPPings(t *testing.T) {
	testkit.Slow(t)
	for option, disable := range map[string]func(*memberlist.Config){
		"DisableTcpPings":        func(c *memberlist.Config) { c.DisableTcpPings = true },
		"DisableTcpPingsForNode": func(c *memberlist.Config) { c.DisableTcpPingsForNode = func(string) bool { return true } },
	} {
		inShardedCluster(t, option+"/70% inbound", 8, disable, func(c *shardedCluster) {
			c.setLinks(faults{Loss: 0.7}, faults{})
			c.expectNoHiding(5 * time.Minute)
		})
		limit := func(c *memberlist.Config) {
			disable(c)
			if c.Name == "m0" {
				c.Transport = &limitedUDP{Transport: c.Transport.(*memberlisttest.Transport)}
			}
		}
		inShardedCluster(t, option+"/rate limit", 8, limit, func(c *shardedCluster) {
			c.setLinks(faults{Loss: 0.02}, faults{Loss: 0.02})
			c.expectNoHiding(5 * time.Minute)
		})
	}
}
