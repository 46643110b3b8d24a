package nodetest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// These tests cover "Short outages" in docs/protocol.md.

// outage cuts a member off during its call, and returns 2 s after the end of the outage.
func (l lan) outage(name string, lasts time.Duration, call func()) {
	l.Partition([]string{name})
	go call()
	time.Sleep(lasts)
	l.Heal()
	time.Sleep(2 * time.Second)
}

func TestUpdatesSurviveAShortOutage(t *testing.T) {
	testkit.Slow(t)
	for _, size := range testkit.Sample(t, testkit.Size([]int{3, 5, 33, 200}, []int{5}), []int{3, 5}) {
		for _, lasts := range []time.Duration{20 * time.Millisecond, time.Second} {
			t.Run(fmt.Sprint(size, " members, ", lasts), func(t *testing.T) {
				onLAN(t, size, func(l lan, all []*memberlist.Memberlist) {
					// The outage can cause a suspicion, whose refutation would bring the metadata too. So several members try.
					for _, caller := range all[:3] {
						name := caller.LocalNode().Name
						l.outage(name, lasts, func() { caller.SetMeta(l.t.Context(), []byte("new")) })
						for _, list := range all {
							if n, listed := list.Member(name); !listed || string(n.Meta) != "new" {
								l.t.Fatalf("%v lacks the metadata of %s", list, name)
							}
						}
					}
					l.outage("n1", lasts, func() {
						all[1].Leave(5 * time.Second)
						all[1].Shutdown()
					})
					l.allList(slices.Concat(all[:1], all[2:]), size-1, "after Leave")
				})
			})
		}
	}
}

func TestLeaveWithAShortTimeoutSurvivesAnOutage(t *testing.T) {
	onLAN(t, 12, func(l lan, all []*memberlist.Memberlist) {
		l.Partition([]string{"n0"})
		time.AfterFunc(700*time.Millisecond, l.Heal)
		if err := all[0].Leave(time.Second); err != nil {
			l.t.Error(err)
		}
		l.allList(all[1:], 11, "when Leave returns")
	})
}
