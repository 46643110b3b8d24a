package broadcast

import (
	"cmp"
	"hash/crc32"
	"math"
	"slices"

	"github.com/swimguard/memberlist"
)

// copies is how often each member sends and gets a message. With 10 % loss, one delivery in 10^9 fails. Random
// targets would need 23 copies for that.
const copies = 9

// target is a member that gets each packet of this node.
type target struct {
	node   *memberlist.Node
	copies int // more than one if there are too few members
}

// targetsOf returns the members at fixed distances behind self, in an order that all members share. The distances grow
// geometrically, so that a message needs few hops. The order is by hash, because names often follow racks.
func targetsOf(self string, members []*memberlist.Node) (targets []target) {
	own := crc32.ChecksumIEEE([]byte(self))
	distance := func(n *memberlist.Node) uint32 { return crc32.ChecksumIEEE([]byte(n.Name)) - own }
	others := slices.DeleteFunc(slices.Clone(members), func(n *memberlist.Node) bool { return n.Name == self })
	slices.SortFunc(others, func(a, b *memberlist.Node) int {
		return cmp.Or(cmp.Compare(distance(a), distance(b)), cmp.Compare(a.Name, b.Name))
	})
	n, step := len(others), 0
	for i := range min(copies, n) {
		step = max(step+1, int(math.Pow(float64(n), float64(i)/copies)))
		targets = append(targets, target{others[step-1], (copies - i + n - 1) / n})
	}
	return targets
}
