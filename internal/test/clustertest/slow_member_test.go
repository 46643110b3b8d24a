package clustertest

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/ring"
)

// These tests cover "Slow members" in docs/protocol.md.

// shardedCluster has a ring on each member. Its faults concern m0.
type shardedCluster struct {
	*testing.T
	network *memberlisttest.Network
	edit    func(*memberlist.Config)
	lists   []*memberlist.Memberlist
	rings   []*ring.Ring
	events  memberlisttest.Events // of all members but m0
}

func inShardedCluster(t *testing.T, name string, size int, edit func(*memberlist.Config), f func(*shardedCluster)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := &shardedCluster{T: t, edit: edit}
			c.network = memberlisttest.New(memberlisttest.Options{Faults: faults{Latency: time.Millisecond}})
			t.Cleanup(func() { c.network.Close(); time.Sleep(time.Minute) })
			for range size {
				c.add()
			}
			time.Sleep(time.Minute)
			c.events.Reset()
			f(c)
		})
	})
}

func (c *shardedCluster) add() {
	conf := memberlist.DefaultLANConfig()
	conf.Name = fmt.Sprint("m", len(c.lists))
	conf.Transport, conf.LogOutput, conf.Wires = c.network.Transport(conf.Name), io.Discard, 2
	var seeds []string
	if len(c.lists) > 0 {
		conf.Events = &c.events
		seeds = append(seeds, c.lists[len(c.lists)-1].LocalNode().Address())
	}
	if c.edit != nil {
		c.edit(conf)
	}
	list, err := memberlist.Create(conf)
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { list.Shutdown() })
	if _, err := list.Join(seeds); err != nil {
		c.Fatal(err)
	}
	c.lists = append(c.lists, list)
	c.rings = append(c.rings, ring.New(list, ring.Options{}))
}

func (c *shardedCluster) setLinks(in, out faults) {
	c.network.SetLink(memberlisttest.Any, "m0", in)
	c.network.SetLink("m0", memberlisttest.Any, out)
}

// keyShare waits for d, and returns for which share of that time the others have given keys to m0.
func (c *shardedCluster) keyShare(d time.Duration) float64 {
	const step = 100 * time.Millisecond
	var looks, owned float64
	for range d / step {
		time.Sleep(step)
		for _, r := range c.rings[1:] {
			looks++
			if slices.ContainsFunc(r.Snapshot().Members(), func(n *memberlist.Node) bool { return n.Name == "m0" }) {
				owned++
			}
		}
	}
	return owned / looks
}

func TestSlowMemberKeepsItsKeys(t *testing.T) {
	testkit.Slow(t)
	for name, link := range map[string]faults{
		"400 ms":             {Latency: 200 * time.Millisecond},
		"900 ms":             {Latency: 450 * time.Millisecond},
		"800 ms and 2% loss": {Latency: 400 * time.Millisecond, Loss: 0.02, StreamLoss: 0.02},
		"up to 600 ms":       {Jitter: 300 * time.Millisecond},
	} {
		inShardedCluster(t, name, 8, nil, func(c *shardedCluster) {
			c.setLinks(link, link)
			time.Sleep(10 * time.Second)
			share := c.keyShare(2 * time.Minute)
			c.Logf("m0 has its keys for %.3f of the time", share)
			if share < 0.95 || len(c.events.All()) > 0 {
				c.Errorf("want 0.95, and no event: %v", c.events.All())
			}
		})
	}
}

func TestSlowMemberKeepsItsKeysWhileOthersJoin(t *testing.T) {
	inShardedCluster(t, "700 ms", 6, nil, func(c *shardedCluster) {
		link := faults{Latency: 350 * time.Millisecond}
		c.setLinks(link, link)
		time.Sleep(time.Minute)
		share := 0.0
		for range 8 {
			c.add()
			share += c.keyShare(8*time.Second) / 8
		}
		if share < 0.95 {
			c.Errorf("m0 has its keys for %.3f of the time", share)
		}
	})
}

// keyShareInPauses returns for which share of its pauses a member has its keys, if it runs for about 0.2 s between them.
// That depends on when in each second the others probe, so it is the mean of several clusters.
func keyShareInPauses(t *testing.T, pause time.Duration) (share float64) {
	const clusters, pauses = 16, 100
	for range clusters {
		inShardedCluster(t, pause.String(), 8, nil, func(c *shardedCluster) {
			for range pauses {
				c.network.Pause("m0")
				share += c.keyShare(pause) / (clusters * pauses)
				c.network.Resume("m0")
				time.Sleep(100*time.Millisecond + rand.N(200*time.Millisecond))
			}
		})
	}
	t.Logf("m0 has its keys for %.2f of its pauses of %v", share, pause)
	return share
}

func TestOnlyPausesOfOverAnIntervalCostAMemberItsKeys(t *testing.T) {
	testkit.Long(t)
	if keyShareInPauses(t, 800*time.Millisecond) < 0.95 {
		t.Error("want 0.95 at least")
	}
	if keyShareInPauses(t, 1500*time.Millisecond) > 0.5 {
		t.Error("want 0.5 at most")
	}
}
