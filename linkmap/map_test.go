package linkmap

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/probelog"
)

// The tests with whole clusters are in internal/sim/linkmap_test.go.

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// inZones returns members from m0 on, two to a rack and two racks to a zone.
func inZones(n int) (members []Member) {
	for i := range n {
		members = append(members, Member{Name: fmt.Sprint("m", i), Group: fmt.Sprintf("z%d/r%d", i/4, i/2), Since: start.Add(-time.Hour)})
	}
	return members
}

func mapOf(members []Member) *Map {
	m := New(start, Options{Self: "m0"})
	m.SetMembers(members)
	return m
}

func TestFailedMembersAreNamedByTheirLargestPlace(t *testing.T) {
	for want, failed := range map[string][]int{
		"host m5 does not answer":                             {5},
		"group z1/r2 does not answer":                         {4, 5},
		"group z1 does not answer":                            {4, 5, 6, 7},
		"group z0 gets no answer from z1, z2":                 {4, 5, 6, 7, 8, 9, 10, 11},
		"this node (m0) gets no answer from any other member": {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11},

		"the cluster may be split: z1/r3, z2 do not answer z0, z1/r2": {6, 7, 8, 9, 10, 11},
	} {
		members := inZones(12)
		for i := range maxGroups { // members that have left must change nothing
			members = append(members, Member{Name: fmt.Sprint("old", i), Group: fmt.Sprint("z1/old", i), State: memberlist.StateLeft})
		}
		for _, i := range failed {
			members[i].State, members[i].Since = memberlist.StateDead, start
		}
		m := mapOf(members)
		m.Judge(start)
		if len(m.Findings()) != 1 || m.Findings()[0].Text != want {
			t.Errorf("findings after the members %v have failed: %+v; want only %q", failed, m.Findings(), want)
		}
	}
}

func TestCrashedProcessIsNoDeadMachine(t *testing.T) {
	m := mapOf(append(inZones(2), Member{Name: "x", State: memberlist.StateDead, Since: start, Crashed: true}))
	m.Judge(start)
	const want = "member x is down: its process has ended, not its machine"
	if got := m.Findings()[0].Text; got != want {
		t.Errorf("the finding for a crashed process is %q, want %q", got, want)
	}
}

func TestGroupsAndPlacesAreBounded(t *testing.T) {
	for members, want := range map[int]int{256: 128, 258: 65, MaxPlaces + 1: 1} {
		m := mapOf(inZones(members))
		if x, _ := m.Matrix(View{}); len(x.Places) != want {
			t.Errorf("%d members: %d groups, want %d", members, len(x.Places), want)
		}
		if _, err := m.Matrix(View{OpenAll: true}); errors.Is(err, ErrTooLarge) != (members > MaxPlaces) {
			t.Errorf("%d members: %v", members, err)
		}
	}
}

func TestNamesWithOneHashAreAmbiguous(t *testing.T) {
	m := mapOf([]Member{{Name: "m0"}, {Name: "costarring"}, {Name: "liquid"}})
	if got := m.Coverage(start, 0).Ambiguous; !slices.Equal(got, []string{"liquid", "costarring"}) {
		t.Errorf("the ambiguous names are %q, want liquid and costarring", got)
	}
}

func TestPercentilesNeedEnoughSamples(t *testing.T) {
	for samples, want := range map[int][3]bool{4: {}, 5: {true}, 29: {true}, 30: {true, true}, 299: {true, true}, 300: {true, true, true}} {
		if c := cellOf(start, make([]probe, samples)); [3]bool{c.P50 > 0, c.P90 > 0, c.P99 > 0} != want {
			t.Errorf("%d samples: %+v", samples, c)
		}
	}
}

// endless returns a full answer that says that more entries follow.
func endless(result probelog.Result) []byte {
	a := probelog.Answer{More: true, Reach: keptThin, Entries: slices.Repeat([]probelog.Entry{{Record: probelog.NewRecord("m1", result, 9, 0)}}, 150)}
	return a.Encode()
}

func TestCollectingKeepsToItsRate(t *testing.T) {
	m, got, bytes := mapOf(inZones(10_000)), endless(probelog.First), 0
	for now := start; now.Sub(start) < 20*time.Second; now = now.Add(100 * time.Millisecond) {
		for _, r := range m.Requests(now) {
			m.Handle(now, r, got)
			bytes += packetOverhead + len(got)
		}
	}
	if rate := bytes / 20; rate < 250_000 || rate > 258_000 {
		t.Errorf("%d bytes a second", rate)
	}
}

func TestMaliciousMemberWeighsLittle(t *testing.T) {
	m := mapOf(inZones(2))
	for now := start; now.Sub(start) < time.Minute; now = now.Add(time.Second) {
		for _, r := range m.Requests(now) {
			m.Handle(now, r, endless(probelog.None))
		}
	}
	if n := len(m.byName["m0"].sent); n < 60 || n > 110 {
		t.Errorf("%d probes of 9,000 in a minute are accepted", n)
	}
}

// A panic in the map would end the process of the collector.
func TestHostileGroupsAndLogsCauseNoPanic(t *testing.T) {
	groups := []string{"", "/", "//", "/a", "a/", "a", "a/-", "a//b", "a/b", "a/b/c/d/e", "a-b", "all", "left", "\xff\n"}
	for seed := range uint64(20) {
		rng, m, members := rand.New(rand.NewPCG(seed, 0)), mapOf(nil), inZones(8)
		for now := start; now.Sub(start) < 5*time.Minute; now = now.Add(10 * time.Second) {
			changed := &members[rng.IntN(len(members))]
			changed.Group, changed.State, changed.Since = groups[rng.IntN(len(groups))], memberlist.NodeStateType(rng.IntN(8)%5%4), now
			m.SetMembers(members[rng.IntN(2)*rng.IntN(9):])
			for _, r := range m.Requests(now) {
				a, result, code := probelog.Answer{Reach: time.Hour}, probelog.Result(rng.IntN(14)%8%7), uint8(rng.IntN(probelog.MaxCode+1))
				for i := range 15 {
					record := probelog.NewRecord(fmt.Sprint("m", rng.IntN(8)), result*probelog.Result(rng.IntN(2)), code, 15)
					a.Entries = append(a.Entries, probelog.Entry{Record: record, Age: time.Duration(15-i) * 700 * time.Millisecond})
				}
				m.Handle(now, r, a.Encode())
			}
			m.Judge(now)
			m.Coverage(now, time.Hour)
			x, _ := m.Matrix(View{From: start, Until: now, Depth: rng.IntN(maxDepth + 1)})
			for i := range x.Places {
				x.Cell(i, 0)
			}
		}
	}
}

func FuzzAnswers(f *testing.F) {
	f.Add(endless(probelog.None), endless(probelog.Received)[:23])
	f.Add((&probelog.Answer{Reach: time.Hour}).Encode(), endless(probelog.First))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		m, now := mapOf(inZones(5)), start
		for _, got := range [][]byte{first, second, first} {
			now = now.Add(time.Second)
			for _, r := range m.Requests(now) {
				m.Handle(now, r, got)
			}
		}
		m.Judge(now)
		m.Series(Place{}, Place{}, start.Add(-time.Hour), now, 2)
		PairCell(now, first)
		for _, s := range m.sources {
			if !slices.IsSortedFunc(s.sent, func(a, b probe) int { return int(a.at - b.at) }) {
				t.Error("the probes are out of order")
			}
		}
	})
}
