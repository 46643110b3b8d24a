package main

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestPartitionGivesAKeyTwoOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{Seed: 1})
		defer network.Close()
		var lists []*memberlist.Memberlist
		for _, name := range []string{"a", "b", "c", "d"} {
			conf := memberlist.DefaultLANConfig()
			conf.Name, conf.LogOutput = name, t.Output()
			conf.Transport = network.Transport(name)
			conf.Wires = 2 // fast crash detection, as with real sockets
			list, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			defer list.Shutdown()
			list.Join([]string{"10.0.0.1:7946"}) // the address of the first node
			lists = append(lists, list)
		}
		agree := func() bool {
			time.Sleep(2 * time.Minute) // virtual time
			return owner(lists[0].Members(), "figs").Name == owner(lists[3].Members(), "figs").Name
		}
		if network.Partition([]string{"a", "b"}, []string{"c", "d"}); agree() {
			t.Error("one owner during the partition")
		}
		if network.Heal(); !agree() {
			t.Error("two owners after the partition")
		}
	})
}
