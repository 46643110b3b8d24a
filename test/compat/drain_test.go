package compat

import (
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	original "github.com/hashicorp/memberlist"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/seeds"
	"github.com/swimguard/memberlist/test/internal/theirnet"
)

// joinCounter is a MergeDelegate that accepts and counts all joins.
type joinCounter struct{ atomic.Int32 }

func (c *joinCounter) NotifyMerge([]*original.Node) error {
	c.Add(1)
	return nil
}

// The table of v0.7.0 does not name its sender, so only the address shows that the seed has left.
func TestFewMembersJoinAnOriginalSeedThatDrains(t *testing.T) {
	const members = 33
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer time.Sleep(time.Minute) // for the goroutines of v0.7.0
		defer network.Close()
		var joins joinCounter
		conf := original.DefaultLANConfig()
		conf.Name, conf.LogOutput, conf.Merge = "seed", io.Discard, &joins
		conf.Transport = theirnet.Adapt(network.Transport(conf.Name))
		seed, err := original.Create(conf)
		if err != nil {
			t.Fatal(err)
		}
		defer seed.Shutdown()
		for i := range members {
			conf := memberlist.DefaultLANConfig()
			conf.Name, conf.LogOutput = fmt.Sprint("n", i), io.Discard
			conf.Transport = network.Transport(conf.Name)
			list, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			defer list.Shutdown()
			go seeds.Follow(t.Context(), list, seeds.DNS("seed"))
		}
		time.Sleep(20 * time.Second)
		if err := seed.Leave(10 * time.Second); err != nil || seed.NumMembers() != members {
			t.Fatal(err, seed.Members())
		}
		joins.Store(0)
		time.Sleep(25 * time.Second)
		if got := joins.Load(); got > 25 {
			t.Errorf("%d joins in 25 s, want about 5", got)
		}
	})
}
