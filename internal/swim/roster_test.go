package swim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestRosterFollowsTheMembers compares the published list with a map while
// members come, change and go.
func TestRosterFollowsTheMembers(t *testing.T) {
	rng := rand.New(rand.NewPCG(6, 6))
	members := make([]*Record, 30) // the latest record of each, seen or not
	var r Roster
	want := map[string]*Node{}
	for range 2000 {
		i := rng.IntN(len(members))
		record := &Record{Node: Node{Name: fmt.Sprint(i), State: State(rng.IntN(4))}}
		n := &record.Node
		r.Publish(members[i], record, rng.IntN)
		members[i] = record
		delete(want, n.Name)
		if n.State == Alive || n.State == Suspect {
			want[n.Name] = n
		}
		if len(r.Nodes) != len(want) {
			t.Fatalf("%d members, expected %d", len(r.Nodes), len(want))
		}
		for _, n := range r.Nodes {
			if want[n.Name] != n {
				t.Fatalf("%s is listed with state %d, expected %v", n.Name, n.State, want[n.Name])
			}
		}
	}
	if last := r.Nodes[:cap(r.Nodes)][len(r.Nodes):]; slices.ContainsFunc(last, func(n *Node) bool { return n != nil }) {
		t.Error("records of former members are kept")
	}
}
