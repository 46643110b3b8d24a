package swim

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// life is the history of one member, as the core reports it.
type life struct {
	now    *Record // the newest record, or nil before the first
	listed bool    // now is alive or suspect
}

// change applies a random change that is possible in the present state of the member.
func (l *life) change(rng *rand.Rand, name string) Notice {
	was := l.now
	l.now = &Record{Node: Node{Name: name, Meta: []byte{byte(rng.Uint32())}}}
	switch {
	case was == nil || !l.listed && rng.IntN(4) > 0:
		l.listed = true
		return Notice{Kind: NoticeJoin, Node: l.now}
	case !l.listed:
		l.now.State = Left // the leave message of a member that counted as dead
		return Notice{Kind: NoticeChanged, Node: l.now, Was: was}
	case rng.IntN(3) == 0:
		l.now.State, l.listed = Dead, false
		return Notice{Kind: NoticeLeave, Node: l.now, Was: was}
	case rng.IntN(2) == 0:
		l.now.State = Suspect
		return Notice{Kind: NoticeChanged, Node: l.now, Was: was}
	}
	return Notice{Kind: NoticeUpdate, Node: l.now, Was: was}
}

// However slowly the program takes the notices, they add up to the members. No listed member joins, no unlisted
// member leaves, and at the end the program has the newest record of each member. The slow model is a map of what
// the program has been told.
func TestNoticesAddUpToTheMembers(t *testing.T) {
	for seed := range uint64(12) {
		rng := rand.New(rand.NewPCG(seed, 14))
		members := make([]life, 1+rng.IntN(3*BacklogLong))
		var b Backlog
		var roster Roster
		told := map[string]*Record{}
		number := uint64(0)
		next := func() bool {
			before, _ := b.Oldest()
			n, ok := b.Next()
			if !ok {
				return false
			}
			if after, more := b.Oldest(); more && after.Number < before.Number {
				t.Fatalf("seed %d: notice %d comes after %d", seed, after.Number, before.Number)
			}
			if !n.Kind.ChangesList() {
				return true
			}
			seen, join := told[n.Node.Name], n.Kind == NoticeJoin
			if gone := n.Node.State >= Dead; gone && n.Kind == NoticeChanged {
				return true // dead or left makes no difference to the list
			}
			if join != (seen == nil) || n.Was != seen {
				t.Fatalf("seed %d: notice of kind %d replaces %v, users see %v", seed, n.Kind, n.Was, seen)
			}
			told[n.Node.Name] = n.Node
			if n.Kind == NoticeLeave {
				delete(told, n.Node.Name)
			}
			roster.Publish(n.Was, n.Node, rng.IntN)
			if len(roster.Nodes) != len(told) {
				t.Fatalf("seed %d: %d members in the list, %d by the notices", seed, len(roster.Nodes), len(told))
			}
			return true
		}
		for range 20 {
			// For a while the user is slower, as fast, or faster than the changes.
			slowness := rng.IntN(4)
			for range rng.IntN(2 * BacklogLong) {
				i := rng.IntN(len(members))
				n := members[i].change(rng, fmt.Sprint(i))
				for _, n := range []Notice{{Kind: NoticeConflict, Node: n.Node}, n}[rng.IntN(2):] {
					if b.Push(&n, Position{Number: number + 1}) {
						number++
					}
				}
				if most := BacklogLong + len(members); b.Len() > most {
					t.Fatalf("seed %d: %d notices wait, at most %d", seed, b.Len(), most)
				}
				if rng.IntN(3) >= slowness {
					next()
				}
			}
		}
		for next() {
		}
		if b.Len() != 0 || b.Changes() != 0 {
			t.Fatalf("seed %d: an empty backlog has Len = %d, Changes = %d; want 0, 0", seed, b.Len(), b.Changes())
		}
		if b.first != nil || b.last != nil || b.changes != nil {
			t.Fatalf("seed %d: an empty backlog keeps first = %v, last = %v, changes = %v; want nil for each", seed, b.first, b.last, b.changes)
		}
		if cap(b.queue) > BacklogLong {
			t.Fatalf("seed %d: an empty backlog keeps room for %d notices, want at most %d", seed, cap(b.queue), BacklogLong)
		}
		for i := range members {
			want := members[i].now
			if !members[i].listed {
				want = nil
			}
			if got := told[fmt.Sprint(i)]; got != want {
				t.Fatalf("seed %d: users see %v of member %d, expected %v", seed, got, i, want)
			}
		}
	}
}

// A program that keeps up gets every notice, in order.
func TestNoticesAreToldOneByOneWhileFewWait(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 14))
	var member life
	var b Backlog
	var want []Notice
	for range 10 * BacklogLong {
		n := member.change(rng, "a")
		b.Push(&n, Position{})
		want = append(want, n)
		if len(want) < BacklogLong && rng.IntN(2) == 0 {
			continue
		}
		if got, _ := b.Next(); got.Kind != want[0].Kind || got.Node != want[0].Node {
			t.Fatalf("told %+v, expected %+v", got, want[0])
		}
		want = want[1:]
	}
}
