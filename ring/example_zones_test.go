package ring_test

import (
	"fmt"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/ring"
)

func onePerZone(s *ring.Snapshot, key string) (replicas []*memberlist.Node) {
	taken := map[string]bool{}
	for _, n := range s.Owners(key, len(s.Members())) {
		if zone := string(n.Meta); !taken[zone] {
			taken[zone] = true
			replicas = append(replicas, n)
		}
	}
	return replicas
}

// Each key has one replica in each zone. The metadata of a member is its zone. A service takes the snapshot from
// Ring.Snapshot.
func Example_zones() {
	var members []*memberlist.Node
	for _, name := range []string{"a1", "a2", "a3", "b1", "b2", "b3", "c1", "c2", "c3"} {
		members = append(members, &memberlist.Node{Name: name, Meta: []byte(name[:1])})
	}
	s := ring.NewSnapshot(members)
	for _, key := range []string{"apples", "figs", "pears"} {
		fmt.Println(key, onePerZone(s, key), "instead of", s.Owners(key, 3))
	}
	// Output:
	// apples [a2 c2 b1] instead of [a2 c2 b1]
	// figs [a2 c2 b3] instead of [a2 c2 a1]
	// pears [a3 c3 b2] instead of [a3 c3 a2]
}
