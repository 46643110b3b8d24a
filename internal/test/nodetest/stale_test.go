package nodetest

import (
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// These tests cover "Returning from isolation" in docs/protocol.md.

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

func TestLeaverStaysGoneAtAnySize(t *testing.T) {
	testkit.Heavy(t)
	for _, tt := range testkit.Sample(t, [][2]int{{3, 1}, {33, 1}, {64, 2}, {64, 21}, {200, 1}}, [][2]int{{33, 1}}) {
		size, away := tt[0], tt[1]
		t.Run(fmt.Sprint(away, " of ", size), func(t *testing.T) {
			onLAN(t, size, func(l lan, all []*memberlist.Memberlist) {
				var names []string
				for _, list := range all[2 : 2+away] {
					names = append(names, list.LocalNode().Name)
				}
				l.Partition(names)
				time.Sleep(5 * time.Second)
				all[1].Leave(time.Second)
				all[1].Shutdown()
				time.Sleep(2 * time.Minute)
				l.Heal()
				all[2].Join([]string{"10.0.0.1"})
				for range 1000 {
					if _, listed := all[0].Member("n1"); listed {
						l.t.Fatal("n1 is back")
					}
					time.Sleep(time.Second / 10)
				}
				all = slices.Delete(all, 1, 2)
				l.allList(all, size-1, "100 s after the partition")
				l.start("n1", "10.0.0.1")
				time.Sleep(time.Second)
				l.allList(all, size, "a second after its restart")
			})
		})
	}
}

func (l lan) allList(all []*memberlist.Memberlist, want int, when string) {
	for _, list := range all {
		if n := list.NumMembers(); n != want {
			l.t.Errorf("%s: %v lists %d members, want %d", when, list, n, want)
		}
	}
}

func TestSeedThatWasCutOffNamesAllMembers(t *testing.T) {
	testkit.Slow(t)
	for _, size := range testkit.Sample(t, []int{16, 33, 200}, []int{16}) {
		onLAN(t, size, func(l lan, all []*memberlist.Memberlist) {
			distant := memberlisttest.Faults{Latency: 100 * time.Millisecond}
			l.SetLink("n3", memberlisttest.Any, distant)
			l.SetLink(memberlisttest.Any, "n3", distant)
			l.joinAfterPartition(all[1])
		})
	}
}

func TestDistantSeedThatWasCutOffNamesAllMembers(t *testing.T) {
	onLAN(t, 16, func(l lan, all []*memberlist.Memberlist) {
		l.SetLink("n1", memberlisttest.Any, memberlisttest.Faults{Latency: 800 * time.Millisecond})
		time.Sleep(time.Minute)
		l.joinAfterPartition(all[1])
	})
}

// joinAfterPartition requires that Join brings all members but those that the seed has suspected as it was cut off.
func (l lan) joinAfterPartition(seed *memberlist.Memberlist) {
	l.Partition([]string{seed.LocalNode().Name})
	time.Sleep(35 * time.Second)
	members := seed.Members()
	l.Heal()
	late := l.start("late", seed.LocalNode().Address())
	for _, n := range members {
		if _, listed := late.Member(n.Name); !listed && n.State == memberlist.StateAlive {
			l.t.Errorf("%s of %d is missing after Join", n.Name, len(members))
		}
	}
}
