package compat

import (
	"errors"
	"testing"

	"github.com/swimguard/memberlist"
)

// refusal is an AliveDelegate that refuses the member of that name.
type refusal string

func (name refusal) NotifyAlive(n *memberlist.Node) error {
	if n.Name == string(name) {
		return errors.New("refused")
	}
	return nil
}

// v0.7.0 ignores the checksums in probes. A mixed cluster makes no repair while its lists agree, and
// at most one for each regular push/pull if they never do.
func TestChecksumsInMixedCluster(t *testing.T) {
	const rounds = 20
	for _, p := range []proportion{{2, 1, theirs}, {1, 7, theirs}, {4, 4, theirs}, {7, 1, theirs}} {
		for _, tt := range []struct {
			refused string // by the first member of this library
			most    uint64
		}{
			{"", rounds + 1},
			{"late", 2 * rounds},
		} {
			bubble(t, func(t *testing.T) {
				m := newMemory()
				c := newCluster(t, m, modes[0], fakePace, p)
				defer c.close()
				c.plan[1].refuses = tt.refused
				c.start()
				// v0.7.0 passes on no cluster id, so a later meeting would cause the push/pulls of a merger.
				for _, n := range c.of(ours)[1:] {
					if err := n.join(c.of(ours)[0].addr()); err != nil {
						t.Fatal(err)
					}
				}
				c.joinFirst(c.nodes[1:]...)
				c.eventually(10*c.unit, "join", agree(c.nodes))
				c.joinFirst(c.add(theirs, c.setup("late", false)))
				if tt.refused == "" {
					c.eventually(10*c.unit, "late join", agree(c.nodes))
					c.wait(c.unit)
				}

				since := c.marks()
				before := map[node]uint64{}
				for _, n := range c.of(ours) {
					before[n] = m.network.StatsFrom(n.name()).Dials
				}
				c.wait(rounds * c.unit)
				var most uint64
				for n, earlier := range before {
					most = max(most, m.network.StatsFrom(n.name()).Dials-earlier)
				}
				t.Logf("%v, refusing %q: up to %d dials in %d rounds", p, tt.refused, most, rounds)
				if most > tt.most {
					t.Errorf("want at most %d dials", tt.most)
				}
				if why := c.nobodyLeft(since); why != "" {
					t.Error(why)
				}
				if tt.refused != "" {
					delete(since, c.nodes[1]) // it logs its refusals
				}
				c.nobodyComplained(since, p)
			})
		}
	}
}
