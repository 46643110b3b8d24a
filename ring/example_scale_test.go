package ring_test

import (
	"fmt"
	"slices"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/ring"
)

func route(s *ring.Snapshot, key string) (readFrom, writeTo []*memberlist.Node) {
	for _, n := range s.Owners(key, len(s.Members())) {
		writeTo = append(writeTo, n)
		if string(n.Meta) != "warming" {
			readFrom = append(readFrom, n)
		}
		if len(readFrom) == 3 {
			break
		}
	}
	return readFrom, writeTo
}

// Nine members grow to twelve while all keys are overwritten. A new member gets writes at once, and reads only when it
// has copied its keys. A service takes the snapshots from a Ring without a Filter, and with KeepSuspects, because
// a member that the ring skips gets no writes. Its steps are:
//
//  1. The new member joins with a warm-up flag. It waits until all writers list it and their earlier writes have
//     finished. The library does not confirm that, so ask them.
//  2. It copies its keys from their present owners. Give values a version, so that a copy never replaces a newer
//     write or deletion.
//  3. It clears the flag with SetMeta. Several members may do so in any order.
func Example_scaleOut() {
	cluster := func(size, ready int) *ring.Snapshot {
		members := make([]*memberlist.Node, size)
		for i := range members {
			members[i] = &memberlist.Node{Name: fmt.Sprint("m", i)}
			if i >= ready {
				members[i].Meta = []byte("warming")
			}
		}
		return ring.NewSnapshot(members)
	}
	var stale [3]int
	for i := range 1000 {
		key, versions := fmt.Sprint("key-", i), map[string]int{} // by member
		store := func(s *ring.Snapshot, version int) {
			_, writeTo := route(s, key)
			for _, n := range writeTo {
				versions[n.Name] = max(versions[n.Name], version)
			}
		}
		store(cluster(9, 9), 1)

		grown := cluster(12, 9)
		owners, _ := route(grown, key)
		copied := versions[owners[0].Name] // the new members begin to copy,
		store(grown, 2)                    // a client writes,
		store(grown, copied)               // and the older copy arrives

		for step := range stale { // the new members become ready one by one
			owners, _ = route(cluster(12, 10+step), key)
			if slices.ContainsFunc(owners, func(n *memberlist.Node) bool { return versions[n.Name] != 2 }) {
				stale[step]++
			}
		}
	}
	fmt.Println("keys with a stale owner among 10, 11 and 12:", stale)
	// Output: keys with a stale owner among 10, 11 and 12: [0 0 0]
}
