package seeds

import (
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// startAmong starts node 0 among members that do not run. Only Follow retries its seeds.
func (w *world) startAmong(members int) *memberlist.Memberlist {
	list := w.start(0, quiet, func(c *memberlist.Config) { c.HealInterval = -1 })
	w.addAbsent(list, members)
	return list
}

func TestOnlyFollowerFindsASeedWithinAMinute(t *testing.T) {
	const seed = 300
	for name, row := range map[string]struct {
		link   memberlisttest.Faults
		silent int // further addresses in the source
	}{
		"near":                    {},
		"distant":                 {link: memberlisttest.Faults{Latency: 400 * time.Millisecond}},
		"slow link":               {link: memberlisttest.Faults{Bandwidth: 10_000}},
		"only TCP":                {link: memberlisttest.Faults{Loss: 1}},
		"beside silent addresses": {silent: 15},
	} {
		t.Run(name, func(t *testing.T) {
			for _, members := range []int{3, 33, 200} {
				inWorld(t, func(w *world) {
					list := w.startAmong(members)
					for i := range row.silent {
						w.network.Cut("n0", w.start(seed+1+i, quiet).LocalNode().Name)
					}
					w.follow(list, fixed(addresses(seed, seed+1+row.silent)...))
					w.expect(2*time.Minute, members, list)

					started := w.start(seed, quiet).LocalNode().Name
					w.network.SetLink("n0", started, row.link)
					w.network.SetLink(started, "n0", row.link)
					w.expect(time.Minute, members+1, list)
				})
			}
		})
	}
}

// Each call of Follow stands for one member. The seed answers all waiting checks together.
func TestFewMembersJoinASeedThatResumes(t *testing.T) {
	testkit.Slow(t)
	const members = 200
	inWorld(t, func(w *world) {
		list := w.startAmong(members)
		for range members {
			w.follow(list, fixed(addressOf(members)))
		}
		time.Sleep(time.Minute)
		seed := w.start(members, quiet).LocalNode().Name
		w.network.Pause(seed)
		w.joins.Store(0)
		time.Sleep(20 * time.Second)
		w.network.Resume(seed)
		w.expect(time.Minute, members+1, list)
		if joins := w.joins.Load(); joins > 30 {
			t.Errorf("%d joins, want about 7", joins)
		}
		if dials := w.network.StatsTo(seed).Dials; dials > 2*members {
			t.Errorf("%d connections, want one from each member in each pause", dials)
		}
	})
}

func TestOnlyFollowerReportsASeedThatFallsSilent(t *testing.T) {
	const members = 200
	inWorld(t, func(w *world) {
		list := w.startAmong(members)
		w.start(members, quiet).Shutdown() // a closed port is no problem yet
		w.follow(list, fixed(addressOf(members)))
		time.Sleep(time.Minute)
		w.network.Cut("n0", w.start(members, quiet).LocalNode().Name)
		time.Sleep(2 * time.Minute)
		isMissing := func(p memberlist.Problem) bool { return p.Code == problem.SeedMissing.Code }
		if problems := list.Status().Problems(); !slices.ContainsFunc(problems, isMissing) {
			t.Errorf("problems: %v, want seed-missing", problems)
		}
	})
}

// The seed has left, and still finishes its requests.
func TestFewMembersJoinASeedThatDrains(t *testing.T) {
	const members = 33
	inWorld(t, func(w *world) {
		seed := w.start(members)
		var lists []*memberlist.Memberlist
		for i := range members {
			lists = append(lists, w.start(i))
			w.follow(lists[i], fixed(addressOf(members)))
		}
		w.expect(20*time.Second, members+1, lists...)
		seed.Leave(time.Second)
		w.joins.Store(0)
		w.expect(time.Minute, members, lists...)
		if joins := w.joins.Load(); joins > 45 {
			t.Errorf("%d joins in a minute, want about 18", joins)
		}
	})
}
