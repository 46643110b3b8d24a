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

// lan starts members with the default settings on a network in memory.
type lan struct {
	*memberlisttest.Network
	t *testing.T
}

func onLAN(t *testing.T, size int, f func(l lan, all []*memberlist.Memberlist)) {
	synctest.Test(t, func(t *testing.T) {
		l := lan{memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}}), t}
		t.Cleanup(l.Close)
		var all []*memberlist.Memberlist
		for i := range size {
			all = append(all, l.start(fmt.Sprint("n", i), "10.0.0.1"))
		}
		time.Sleep(time.Minute)
		f(l, all)
	})
}

func (l lan) start(name string, seeds ...string) *memberlist.Memberlist {
	c := memberlist.DefaultLANConfig()
	c.Name, c.Transport, c.LogOutput, c.EnableCompression = name, l.Transport(name), io.Discard, false
	list := Start(l.t, c)
	if _, err := list.Join(seeds); err != nil {
		l.t.Fatal(err)
	}
	return list
}

func TestMemberThatWasAwayBringsNobodyBack(t *testing.T) {
	onLAN(t, 20, func(l lan, all []*memberlist.Memberlist) {
		l.Partition([]string{"n1"})
		time.Sleep(5 * time.Second)
		all[2].Leave(time.Second)
		all[2].Shutdown()
		time.Sleep(100 * time.Second)
		l.Heal()
		late := l.start("late", "10.0.0.2")
		all[1].Join([]string{"10.0.0.1"})
		for range 600 {
			for _, list := range []*memberlist.Memberlist{all[0], late} {
				if _, listed := list.Member("n2"); listed {
					l.t.Fatalf("n2 is back at %v", list)
				}
			}
			time.Sleep(time.Second / 10)
		}
		if n := late.NumMembers(); n != 20 {
			l.t.Errorf("the joining node has %d members, want 20", n)
		}
	})
}

func TestNodeThatJoinsAfterAnOutageSoonListsAll(t *testing.T) {
	onLAN(t, 25, func(l lan, _ []*memberlist.Memberlist) {
		l.SetFaults(memberlisttest.Faults{Loss: 1, StreamLoss: 1})
		time.Sleep(time.Minute)
		l.SetFaults(memberlisttest.Faults{Latency: time.Millisecond})
		late := l.start("late", "10.0.0.2")
		time.Sleep(10 * time.Second)
		if n := late.NumMembers(); n != 26 {
			l.t.Errorf("%d members, want 26", n)
		}
	})
}
