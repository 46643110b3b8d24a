package view

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/rendezvous"
	"github.com/swimguard/memberlist/ring"
	"github.com/swimguard/memberlist/view/internal/core"
	"github.com/swimguard/memberlist/view/internal/state"
)

func TestOwnersLeaveOutMembersOnStandby(t *testing.T) {
	members := []*state.Member{{Name: "c", Standby: true}, {Name: "b"}, {Name: "a", Standby: true}}
	v := newView(&core.Rights{State: &state.State{Members: members, Leader: members[1]}})
	if got := fmt.Sprint(v.Standby, v.Owners("key", 3), v.Owners(Leadership, 0)); got != "[a c] [b] []" {
		t.Errorf("members on standby, 3 owners of a key, and 0 owners of the leadership = %s; want [a c] [b] []", got)
	}
}

// sharders returns a group that has a view of these members, and a ring of the active ones.
func sharders(members []*state.Member) (*Group, *ring.Snapshot) {
	g := &Group{driver: new(driver)}
	g.driver.view.Store(withHashes(newView(&core.Rights{State: &state.State{Members: members}})))
	var nodes []*memberlist.Node
	for _, m := range members {
		if !m.Standby {
			nodes = append(nodes, &memberlist.Node{Name: m.Name})
		}
	}
	return g, ring.NewSnapshot(nodes)
}

func namesOf(nodes []*memberlist.Node) (names []string) {
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names
}

func TestOwnersAreTheActiveMembersSortedByWeight(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		standbyShare := float64(random.IntN(5)) / 4
		var members []*state.Member
		for range random.IntN(1 << random.IntN(9)) {
			name := fmt.Sprint(random.Uint64())
			members = append(members, &state.Member{Name: name, Hash: state.Hash(name), Standby: random.Float64() < standbyShare})
		}
		g, shards := sharders(members)
		key := fmt.Sprint(random.Uint64())
		weight := func(name string) uint64 { return rendezvous.Weight(rendezvous.Hash(key), rendezvous.Hash(name)) }
		sorted := namesOf(shards.Members())
		slices.SortFunc(sorted, func(a, b string) int { return cmp.Compare(weight(b), weight(a)) })

		if holder := (&state.State{Members: members}).Owner(key); len(sorted) > 0 && holder.Name != sorted[0] {
			t.Fatalf("seed %d: %s holds the key, want %s", seed, holder.Name, sorted[0])
		}
		for _, n := range []int{-1, 0, 1, 2, 3, 8, 9, random.IntN(len(members) + 2), len(sorted), math.MaxInt} {
			want := sorted[:max(0, min(n, len(sorted)))]
			for call, got := range map[string][]string{
				"Group": g.Owners(key, n),
				"View":  g.View().Owners(key, n),
				"ring":  namesOf(shards.Owners(key, n)),
			} {
				if !slices.Equal(got, want) || (got == nil) != (len(want) == 0) {
					t.Fatalf("seed %d: %s has the %d owners %q, want %q", seed, call, n, got, want)
				}
			}
		}
	}
}

func TestOwnersAllocateOnlyTheirResult(t *testing.T) {
	var members []*state.Member
	for i := range 100 {
		members = append(members, &state.Member{Name: fmt.Sprint(i), Standby: i == 0})
	}
	g, shards := sharders(members)
	for n := 1; n <= 3; n++ {
		inGroup := testing.AllocsPerRun(100, func() { g.Owners("key", n) })
		inRing := testing.AllocsPerRun(100, func() { shards.Owners("key", n) })
		if inGroup > 1 || inRing > 1 {
			t.Errorf("%d owners: %v allocations in a Group, and %v in a ring", n, inGroup, inRing)
		}
	}
}
