package seeds

import (
	"context"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func quiet(c *memberlist.Config) { c.ProbeInterval, c.GossipInterval, c.PushPullInterval = 0, 0, 0 }

// Each call of Follow stands for one member. All ask their source at the same moment.
func TestFewMembersJoinANewSeed(t *testing.T) {
	const members = 200
	for _, followers := range []int{1, members} {
		inWorld(t, func(w *world) {
			list := w.start(0, quiet)
			w.addAbsent(list, members)
			w.start(members, quiet)
			for range followers {
				w.follow(list, fixed(addressOf(members)))
			}
			w.expect(6*time.Second, members+1, list)
			if joins := w.joins.Load(); joins > 25 {
				t.Errorf("%d joins, want about 5", joins)
			}
		})
	}
}

// One node stands for each member in turn, and the other members do not run.
func TestFewMembersJoinAMissingSeed(t *testing.T) {
	const rounds = 200
	for _, members := range []int{3, 33, 200} {
		inWorld(t, func(w *world) {
			list := w.start(0, quiet)
			w.addAbsent(list, members)
			seed := addressOf(members)
			for name, row := range map[string]struct {
				tried     time.Time
				wasMember bool
				names     int
				want      int // joins of all members in one round
			}{
				"new":              {want: members},
				"lost":             {wasMember: true, want: min(members, 5)},
				"tried":            {tried: time.Now().Add(-time.Hour), want: min(members, 5)},
				"with rare rounds": {wasMember: true, names: 3 * namesPerSlowdown, want: min(members, 20)},
			} {
				f := newFollower(list, nil)
				f.names = row.names
				f.wasMember = map[string]bool{seed: row.wasMember}
				joins := 0
				for range rounds * members {
					f.known[seed] = row.tried
					joins += len(f.chooseJoins([]string{seed}))
				}
				if want := rounds * row.want; joins < want*8/10 || joins > want*12/10 {
					t.Errorf("%s, among %d: %d joins, want about %d", name, members, joins, want)
				}
			}
		})
	}
}

func TestFollowLeavesALostSeedToFewMembers(t *testing.T) {
	const members = 200
	inWorld(t, func(w *world) {
		list, seed := w.start(0, quiet), w.start(members)
		seed.Join(addresses(0, 1))
		count := JoinWith(func(context.Context, []string) (int, error) {
			w.joins.Add(1)
			return 0, nil
		})
		for range members { // each call stands for one member
			go Follow(w.t.Context(), list, fixed(addressOf(members)), count)
		}
		time.Sleep(time.Second)
		seed.Leave(time.Second)
		seed.Shutdown()
		w.addAbsent(list, members)
		time.Sleep(2 * time.Minute)
		if joins := w.joins.Load(); joins < 5 || joins > 80 {
			t.Errorf("%d joins in two minutes, want about 35", joins)
		}
	})
}
