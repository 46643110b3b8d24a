package table

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

func tableOf(n int) *Table {
	t := new(Table)
	for i := range n {
		t.Insert(&swim.Record{Node: swim.Node{Name: fmt.Sprint("n", i), Addr: []byte{10, 0, 0, byte(i)}}}, 1, time.Unix(0, 0))
	}
	return t
}

// removeIf removes each member for which drop returns true. It marks the member as dead first.
func (t *Table) removeIf(drop func(*Member) bool) {
	dropped := map[*Member]bool{}
	for _, m := range t.all {
		dropped[m] = drop(m)
		if dropped[m] {
			t.become(m, swim.Dead)
		}
	}
	t.RemoveGone(func(m *Member) bool { return dropped[m] })
}

func (t *Table) become(m *Member, s swim.State) {
	n := m.node.Copy()
	n.State = s
	t.Set(m, n, time.Unix(0, 0))
}

// TestPickNeverFindsTooFew is R21: small clusters found fewer indirect-ping peers than they had.
// The test tries every size, fan-out and number of ineligible members.
func TestPickNeverFindsTooFew(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for n := 1; n <= 40; n++ {
		table := tableOf(n)
		for eligible := 0; eligible <= n; eligible++ {
			fits := map[*Member]bool{}
			for _, m := range table.all[:eligible] {
				fits[m] = true
			}
			for k := 0; k <= 10; k++ {
				got := table.Pick(k, rng, func(m *Member) bool { return fits[m] })
				if len(got) != min(k, eligible) {
					t.Fatalf("%d of %d with %d eligible: got %d", k, n, eligible, len(got))
				}
				seen := map[*Member]bool{}
				for _, m := range got {
					if seen[m] || !fits[m] {
						t.Fatalf("%d of %d with %d eligible: %s twice or not eligible", k, n, eligible, m.node.Name)
					}
					seen[m] = true
				}
			}
		}
	}
}

// TestPickIsFair draws 3 of 12 (by one pass) and 3 of 60 (by random draws)
// often, and expects each member equally often, within four standard deviations.
func TestPickIsFair(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	for _, n := range []int{12, 60} {
		table := tableOf(n)
		const draws = 20000
		count := map[string]int{}
		for range draws {
			for _, m := range table.Pick(3, rng, func(m *Member) bool { return m.node.Name != "n0" }) {
				count[m.node.Name]++
			}
		}
		if count["n0"] != 0 {
			t.Errorf("n=%d: the excluded was picked", n)
		}
		p := 3 / float64(n-1)
		mean, slack := draws*p, 4*141.4*0.5 // sqrt(20000·p·(1-p)) is at most 70.7
		for name, c := range count {
			if float64(c) < mean-slack || float64(c) > mean+slack {
				t.Errorf("n=%d: %s picked %d times, expected %.0f", n, name, c, mean)
			}
		}
	}
}

// TestByRankIsInOrder compares the order of ranks, which is kept up lazily, with a freshly sorted one, while
// members come and go.
func TestByRankIsInOrder(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	table := tableOf(0)
	for step := range 200 {
		for i := range rng.IntN(5) {
			table.Insert(&swim.Record{Node: swim.Node{Name: fmt.Sprint("n", step, "-", i)}}, 1, time.Unix(0, 0))
		}
		if rng.IntN(4) == 0 {
			table.removeIf(func(*Member) bool { return rng.IntN(10) == 0 })
		}
		if rng.IntN(3) == 0 {
			continue // so that byRank later gets the new members of several steps at once
		}
		want := slices.SortedFunc(slices.Values(table.all), func(a, b *Member) int {
			return cmp.Compare(RankOf(a.node.Name), RankOf(b.node.Name))
		})
		if !slices.EqualFunc(table.byRank(), want, func(index uint32, m *Member) bool { return table.all[index] == m }) {
			t.Fatalf("step %d: the order of %d members is wrong", step, len(want))
		}
		for i, m := range want {
			if got := table.After(m, 3); got != want[(i+3)%len(want)] {
				t.Fatalf("step %d: %s is not three behind %s", step, got.node.Name, m.node.Name)
			}
		}
		for _, m := range want {
			table.become(m, []swim.State{swim.Alive, swim.Alive, swim.Suspect, swim.Dead, swim.Left}[rng.IntN(5)])
		}
		if table.Live() <= 3 {
			continue
		}
		for i, m := range want {
			others := slices.DeleteFunc(slices.Concat(want[i+1:], want[:i]), (*Member).Gone)
			distance := 1 + rng.IntN(len(others))
			if got := table.PresentAfter(m, distance); got != others[distance-1] {
				t.Fatalf("step %d: %s is not %d present members behind %s", step, got.node.Name, distance, m.node.Name)
			}
		}
	}
}

// A table that will become many times larger gets its full size at once. A table that grows only a little grows by
// append.
func TestReserve(t *testing.T) {
	table := tableOf(100)
	table.Reserve(1000)
	sizes := func() [3]int {
		return [3]int{cap(table.all), cap(table.ranked), len(table.names.slots)}
	}
	want := [3]int{1000, 1000, 1250}
	if sizes() != want {
		t.Errorf("room for %v, want %v", sizes(), want)
	}
	table.Reserve(1250)
	for i := range 900 {
		table.Insert(&swim.Record{Node: swim.Node{Name: fmt.Sprint("new", i)}}, 1, time.Unix(0, 0))
	}
	if sizes() != want {
		t.Errorf("%v after it has filled up, want %v", sizes(), want)
	}
	if table.Named("n99") != table.all[99] || table.Named("new899") != table.all[999] {
		t.Error("members are not found by name")
	}
	empty := new(Table)
	empty.Reserve(10)
	if empty.Named("nobody") != nil {
		t.Error("somebody is in an empty table")
	}
}

// X43: neither a packet of gossip nor the reaper reads the whole table because a member is gone.
func TestOneDeathReadsFewMembers(t *testing.T) {
	table := tableOf(10_000)
	first := table.all[0]
	dead, next := table.After(first, 1), table.After(first, 2)
	table.become(dead, swim.Dead)
	records := map[*Member]*swim.Record{}
	for _, m := range table.all {
		records[m], m.node = m.node, nil // reading a name or a state panics
	}
	if table.PresentAfter(first, 1) != next {
		t.Error("the next present member was not chosen")
	}
	for at := table.names.home(table.names.hash([]byte(records[dead].Name))); table.names.slots[at] != 0; at = table.names.next(at) {
		m := table.all[table.names.slots[at]&indexMask-1]
		m.node = records[m]
	}
	table.RemoveGone(func(*Member) bool { return true })
	if table.After(first, 1) != next {
		t.Error("the dead member is still there")
	}
}

// Among 200,000 names some have ranks with the same upper half.
func TestMembersWithEqualRanks(t *testing.T) {
	table, seen := tableOf(100), map[uint64]string{}
	for i := range 200_000 {
		name := fmt.Sprint("twin", i)
		if twin, ok := seen[RankOf(name)>>32]; ok {
			table.Insert(&swim.Record{Node: swim.Node{Name: twin}}, 1, time.Unix(0, 0))
			table.Insert(&swim.Record{Node: swim.Node{Name: name, State: swim.Dead}}, 1, time.Unix(0, 0))
		}
		seen[RankOf(name)>>32] = name
	}
	if table.Len() == 100 {
		t.Fatal("no ranks are equal")
	}
	sorted := slices.SortedFunc(slices.Values(table.all), func(a, b *Member) int {
		return cmp.Compare(RankOf(a.node.Name), RankOf(b.node.Name))
	})
	for i, m := range sorted {
		prefix := RankOf(m.node.Name) >> 32
		want := slices.DeleteFunc(slices.Clone(sorted), func(o *Member) bool { return RankOf(o.node.Name)>>32 != prefix })
		if got := slices.Collect(table.WithRank(uint32(prefix))); !slices.Equal(got, want) {
			t.Errorf("%d members have the rank of %s, want %d", len(got), m.node.Name, len(want))
		}
		if got := slices.Collect(table.WithRank(uint32(prefix + 1))); got != nil {
			t.Errorf("%s was found by another rank", got[0].node.Name)
		}
		if table.After(m, 1) != sorted[(i+1)%len(sorted)] {
			t.Errorf("the wrong member follows %s", m.node.Name)
		}
	}
}

// Members with similar names often share a rack, so they must not be neighbours in rank.
func TestRanksSeparateSimilarNames(t *testing.T) {
	var names []string
	for i := range 1000 {
		names = append(names, fmt.Sprintf("web-%03d", i))
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(RankOf(a), RankOf(b)) })
	together := 0
	for i := 1; i < len(names); i++ {
		if names[i][:6] == names[i-1][:6] {
			together++
		}
	}
	if together > 25 {
		t.Errorf("%d neighbours differ in the last digit only; by chance it would be 9", together)
	}
}

// The hash is part of the protocol. A second program, in another language, has computed the expected value.
func TestViewHashVector(t *testing.T) {
	n := swim.Node{Name: "web-1", Addr: []byte{10, 0, 0, 1}, Port: 7946, Meta: []byte("zone=a"), State: swim.Suspect, PMin: 1, PMax: 5, PCur: 2}
	if got := (&Member{node: &swim.Record{Node: n, Flags: swim.FlagWires}, incarnation: 3}).element(); got != 0x5fdd2b07c5e8dcaa {
		t.Errorf("got %#x", got)
	}
}

// TestCheckNotices shows that Check finds the faults that no user of a table can cause.
func TestCheckNotices(t *testing.T) {
	for want, do := range map[string]func(*Table){
		"4 names for 3 members": func(table *Table) { table.names.put(0, 0) },
		"members by state":      func(table *Table) { table.counts[swim.Alive]++ },
	} {
		table := tableOf(3)
		var broken swim.Violations
		table.Check(&broken)
		if broken != nil {
			t.Fatalf("Check of an intact table = %v, want no violation", broken)
		}
		do(table)
		table.Check(&broken)
		if !strings.Contains(fmt.Sprint(broken), want) {
			t.Errorf("got %v, want something about %q", broken, want)
		}
	}
}
