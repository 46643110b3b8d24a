package clustertest

import (
	"fmt"
	"io"
	"log"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// age lets pods come and go, six at a time. The members pass their addresses to Join, as a loop that rejoins does.
// One pod in six leaves, and the others are killed.
func (c *cluster) age(pods int) {
	const together = 6
	n := len(c.members)
	for first := 0; first < pods; first += together {
		var addresses []string
		for i := range together {
			name := fmt.Sprint("app-", first+i)
			addresses = append(addresses, c.start(name, c.network.Transport(name)).LocalNode().Address())
		}
		for _, m := range c.members[:n] {
			if _, err := m.Join(addresses); err != nil {
				c.t.Fatal(err)
			}
		}
		c.settle(20 * time.Second)
		c.members[n].Leave(time.Second)
		for range together {
			c.crash(n)
		}
		c.settle(time.Minute)
		c.untilAllSee(repairTime, n)
	}
}

// atEachAge runs f on a fresh cluster, and on one that has seen 300 pods.
func atEachAge(t *testing.T, n int, edit func(*memberlist.Config), f func(t *testing.T, c *cluster)) {
	quiet := func(conf *memberlist.Config) {
		conf.Delegate, conf.Logger = nil, log.New(io.Discard, "", 0)
		if edit != nil {
			edit(conf)
		}
	}
	for _, pods := range []int{0, 300} {
		t.Run(fmt.Sprint(pods, " pods"), func(t *testing.T) {
			inCluster(t, n, quiet, func(t *testing.T, c *cluster) {
				c.age(pods)
				f(t, c)
			})
		})
	}
}

// The seed has left, so only the pings to lost members can heal.
func TestPartitionHealsAtAnyAge(t *testing.T) {
	testkit.Long(t)
	atEachAge(t, 7, nil, func(t *testing.T, c *cluster) {
		c.members[0].Leave(time.Second)
		c.crash(0)
		for range 5 {
			c.settle(2 * time.Minute)
			c.network.Partition(c.names(0, 3), c.names(3, 6))
			c.settle(10 * time.Minute)
			c.all(3)
			c.network.Heal()
			t.Logf("one cluster again after %v", c.untilAllSee(90*time.Second, 6))
		}
	})
}

func TestRestartedSeedIsFoundAtAnyAge(t *testing.T) {
	testkit.Long(t)
	atEachAge(t, 4, nil, func(t *testing.T, c *cluster) {
		seed := c.remove(0)
		seed.Leave(time.Second)
		seed.Shutdown()
		c.settle(5 * time.Minute)
		transport, err := c.network.TransportAt(seed.name, netip.MustParseAddrPort(seed.LocalNode().Address()))
		if err != nil {
			t.Fatal(err)
		}
		c.create(seed.name, transport)
		t.Logf("found after %v", c.untilAllSee(wholeWithin, 4))
	})
}

func TestKeysRotateAtAnyAge(t *testing.T) {
	testkit.Long(t)
	old, next := []byte("an old key of 16"), []byte("a new key of 16B")
	rings := map[string]*memberlist.Keyring{}
	atEachAge(t, 5, func(conf *memberlist.Config) {
		conf.Keyring, _ = memberlist.NewKeyring(nil, old)
		rings[conf.Name] = conf.Keyring
	}, func(t *testing.T, c *cluster) {
		c.settle(time.Minute)
		c.members[4].Leave(time.Second)
		left, lost := c.crash(4), c.crash(3)
		c.untilAllSee(repairTime, 3)
		for _, change := range []func(*memberlist.Keyring) error{
			func(r *memberlist.Keyring) error { return r.AddKey(next) },
			func(r *memberlist.Keyring) error { return r.UseKey(next) },
			func(r *memberlist.Keyring) error { return r.RemoveKey(old) },
		} {
			for _, m := range c.members {
				if err := change(rings[m.name]); err != nil {
					t.Fatal(err)
				}
				c.settle(gossipTime)
				c.all(3)
			}
			if r := c.readiness(); !slices.Contains(r.Lost, lost.name) || !slices.Contains(r.Left, left.name) {
				t.Errorf("lost %v, left %v, want %s and %s among them", r.Lost, r.Left, lost.name, left.name)
			}
		}
	})
}
