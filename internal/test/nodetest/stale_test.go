package nodetest

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestMemberThatWasAwayBringsNobodyBack(t *testing.T) {
	for _, away := range []string{"cut off", "paused"} {
		synctest.Test(t, func(t *testing.T) {
			network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})
			t.Cleanup(network.Close)
			start := func(name string, seeds ...string) *memberlist.Memberlist {
				c := memberlist.DefaultLANConfig()
				c.Name, c.Transport, c.LogOutput, c.EnableCompression = name, network.Transport(name), io.Discard, false
				list := Start(t, c)
				if _, err := list.Join(seeds); err != nil {
					t.Fatal(err)
				}
				return list
			}
			var all []*memberlist.Memberlist
			for i := range 20 {
				all = append(all, start(fmt.Sprint("n", i), "10.0.0.1"))
			}
			time.Sleep(time.Minute)
			if away == "paused" {
				network.Pause("n1")
			} else {
				network.Partition([]string{"n1"})
			}
			time.Sleep(5 * time.Second)
			all[2].Leave(time.Second)
			all[2].Shutdown()
			time.Sleep(100 * time.Second)
			network.Heal()
			network.Resume("n1")
			all[1].Join([]string{"10.0.0.1"})
			for range 600 {
				if _, listed := all[0].Member("n2"); listed {
					t.Fatalf("%s: n2 is back", away)
				}
				time.Sleep(time.Second / 10)
			}
			if n := start("late", "10.0.0.2").NumMembers(); n != 20 {
				t.Errorf("%s: n1 brings a joining node %d members, want 20", away, n)
			}
		})
	}
}
