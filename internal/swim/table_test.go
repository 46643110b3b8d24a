package swim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
	"unsafe"

	"github.com/swimguard/memberlist/internal/transmit"
)

func tableOf(n int) *memberTable {
	t := new(memberTable)
	for i := range n {
		t.insert(&Record{Node: Node{Name: fmt.Sprint("n", i), Addr: []byte{10, 0, 0, byte(i)}}}, 1, time.Unix(0, 0))
	}
	return t
}

// removeIf removes each member for which drop returns true. It marks the member as dead first.
func (t *memberTable) removeIf(drop func(*member) bool) {
	dropped := map[*member]bool{}
	for _, m := range t.all {
		if dropped[m] = drop(m); dropped[m] {
			t.become(m, Dead)
		}
	}
	t.removeGone(func(m *member) bool { return dropped[m] })
}

func (t *memberTable) become(m *member, s State) {
	n := m.node.clone()
	n.State = s
	t.set(m, n, time.Unix(0, 0))
}

// TestPickNeverFindsTooFew is R21: small clusters found fewer helpers than
// they had. The test tries every size, fan-out and number of ineligible members.
func TestPickNeverFindsTooFew(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for n := 1; n <= 40; n++ {
		table := tableOf(n)
		for eligible := 0; eligible <= n; eligible++ {
			fits := map[*member]bool{}
			for _, m := range table.all[:eligible] {
				fits[m] = true
			}
			for k := 0; k <= 10; k++ {
				got := table.pick(k, rng, func(m *member) bool { return fits[m] })
				if len(got) != min(k, eligible) {
					t.Fatalf("%d of %d with %d eligible: got %d", k, n, eligible, len(got))
				}
				seen := map[*member]bool{}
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
			for _, m := range table.pick(3, rng, func(m *member) bool { return m.node.Name != "n0" }) {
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
			table.insert(&Record{Node: Node{Name: fmt.Sprint("n", step, "-", i)}}, 1, time.Unix(0, 0))
		}
		if rng.IntN(4) == 0 {
			table.removeIf(func(*member) bool { return rng.IntN(10) == 0 })
		}
		if rng.IntN(3) == 0 {
			continue // so that byRank later gets the newcomers of several steps at once
		}
		want := slices.SortedFunc(slices.Values(table.all), func(a, b *member) int {
			return cmp.Compare(rankOf(a.node.Name), rankOf(b.node.Name))
		})
		if !slices.EqualFunc(table.byRank(), want, func(place uint32, m *member) bool { return table.all[place] == m }) {
			t.Fatalf("step %d: the order of %d members is wrong", step, len(want))
		}
		for i, m := range want {
			if got := table.after(m, 3); got != want[(i+3)%len(want)] {
				t.Fatalf("step %d: %s is not three behind %s", step, got.node.Name, m.node.Name)
			}
		}
		for _, m := range want {
			table.become(m, []State{Alive, Alive, Suspect, Dead, Left}[rng.IntN(5)])
		}
		if table.live() <= 3 {
			continue
		}
		for i, m := range want {
			others := slices.DeleteFunc(slices.Concat(want[i+1:], want[:i]), (*member).gone)
			distance := 1 + rng.IntN(len(others))
			if got := table.presentAfter(m, distance); got != others[distance-1] {
				t.Fatalf("step %d: %s is not %d present members behind %s", step, got.node.Name, distance, m.node.Name)
			}
		}
	}
}

func TestAddressesHaveOneForm(t *testing.T) {
	four := addrPort([]byte{10, 0, 0, 1}, 7946)
	sixteen := addrPort([]byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 10, 0, 0, 1}, 7946)
	if four != sixteen || four.String() != "10.0.0.1:7946" {
		t.Errorf("%v and %v are the same address (H12)", four, sixteen)
	}
	if addrPort([]byte{1, 2, 3}, 1).IsValid() || addrPort(nil, 1).IsValid() {
		t.Error("an address has 4 or 16 bytes")
	}
}

// TestPushPullPause has the examples of the scaling of PushPullInterval.
func TestPushPullPause(t *testing.T) {
	for n, times := range map[int]time.Duration{1: 1, 32: 1, 33: 2, 64: 2, 65: 3, 128: 3, 129: 4, 256: 4, 1000: 6} {
		rng := rand.New(rand.NewPCG(4, 4))
		s := New(Params{Name: "me", PushPullInterval: 30 * time.Second}, rng)
		for i := range n {
			s.table.insert(&Record{Node: Node{Name: fmt.Sprint("n", i)}}, 1, time.Unix(0, 0))
		}
		if got := s.pushPullPause(); got != times*30*time.Second {
			t.Errorf("%d members: %v, want %d intervals", n, got, times)
		}
	}
}

// TestVsnIsTheVersionFields ties Node's layout to the bytes on the wire.
func TestVsnIsTheVersionFields(t *testing.T) {
	n := &Node{PMin: 1, PMax: 2, PCur: 3, DMin: 4, DMax: 5, DCur: 6}
	if got := n.vsn(); string(got) != "\x01\x02\x03\x04\x05\x06" {
		t.Errorf("vsn = %v", got)
	}
}

// With one more field, each member of each table would take 16 bytes more.
func TestMemberIsSmall(t *testing.T) {
	if got := unsafe.Sizeof(member{}); got > 48 {
		t.Errorf("a member takes %d bytes", got)
	}
	if got := unsafe.Sizeof(Record{}); got > 96 {
		t.Errorf("a record takes %d bytes", got)
	}
	if got := unsafe.Sizeof(transmit.Entry[news]{}); got > 64 {
		t.Errorf("news about a member takes %d bytes", got)
	}
}

// A member frees its details when they are empty, because in time each member is probed.
func TestRareIsNotKept(t *testing.T) {
	m := new(member)
	m.editDetails(func(r *details) { r.probe = new(probe) })
	m.editDetails(func(r *details) { r.hidden = true })
	if r := m.details(); r.probe == nil || !r.hidden {
		t.Errorf("%+v was set", r)
	}
	m.editDetails(func(r *details) { r.hidden = false })
	if m.details().probe == nil {
		t.Error("clearing another detail has removed the probe")
	}
	m.editDetails(func(r *details) { r.probe = nil })
	if m.extra != nil {
		t.Errorf("%+v is kept", *m.extra)
	}
}

// A table that will become many times larger gets its full size at once. A table that grows only a little grows by
// append.
func TestReserve(t *testing.T) {
	table := tableOf(100)
	table.reserve(1000)
	sizes := func() [3]int {
		return [3]int{cap(table.all), cap(table.ranked), len(table.names.slots)}
	}
	want := [3]int{1000, 1000, 1250}
	if sizes() != want {
		t.Errorf("room for %v, want %v", sizes(), want)
	}
	table.reserve(1250)
	for i := range 900 {
		table.insert(&Record{Node: Node{Name: fmt.Sprint("new", i)}}, 1, time.Unix(0, 0))
	}
	if sizes() != want {
		t.Errorf("%v after it has filled up, want %v", sizes(), want)
	}
	if table.named("n99") != table.all[99] || table.named("new899") != table.all[999] {
		t.Error("members are not found by name")
	}
	empty := new(memberTable)
	if empty.reserve(10); empty.named("nobody") != nil {
		t.Error("somebody is in an empty table")
	}
}

// X43: neither a packet of gossip nor the reaper reads the whole table because a member is gone.
func TestOneDeathReadsFewMembers(t *testing.T) {
	table := tableOf(10_000)
	first := table.all[0]
	dead, next := table.after(first, 1), table.after(first, 2)
	table.become(dead, Dead)
	records := map[*member]*Record{}
	for _, m := range table.all {
		records[m], m.node = m.node, nil // reading a name or a state panics
	}
	if table.presentAfter(first, 1) != next {
		t.Error("the next present member was not chosen")
	}
	for at := table.names.home(table.names.hash([]byte(records[dead].Name))); table.names.slots[at] != 0; at = table.names.next(at) {
		m := table.all[table.names.slots[at]&placeMask-1]
		m.node = records[m]
	}
	table.removeGone(func(*member) bool { return true })
	if table.after(first, 1) != next {
		t.Error("the dead member is still there")
	}
}

// Among 200,000 names some have ranks with the same upper half.
func TestMembersWithEqualRanks(t *testing.T) {
	table, seen := tableOf(100), map[uint64]string{}
	for i := range 200_000 {
		name := fmt.Sprint("twin", i)
		if twin, ok := seen[rankOf(name)>>32]; ok {
			table.insert(&Record{Node: Node{Name: twin}}, 1, time.Unix(0, 0))
			table.insert(&Record{Node: Node{Name: name, State: Dead}}, 1, time.Unix(0, 0))
		}
		seen[rankOf(name)>>32] = name
	}
	if table.len() == 100 {
		t.Fatal("no ranks are equal")
	}
	sorted := slices.SortedFunc(slices.Values(table.all), func(a, b *member) int {
		return cmp.Compare(rankOf(a.node.Name), rankOf(b.node.Name))
	})
	for i, m := range sorted {
		prefix := rankOf(m.node.Name) >> 32
		want := slices.DeleteFunc(slices.Clone(sorted), func(o *member) bool { return rankOf(o.node.Name)>>32 != prefix })
		if got := slices.Collect(table.withRank(uint32(prefix))); !slices.Equal(got, want) {
			t.Errorf("%d members have the rank of %s, want %d", len(got), m.node.Name, len(want))
		}
		if got := slices.Collect(table.withRank(uint32(prefix + 1))); got != nil {
			t.Errorf("%s was found by another rank", got[0].node.Name)
		}
		if table.after(m, 1) != sorted[(i+1)%len(sorted)] {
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
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(rankOf(a), rankOf(b)) })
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
