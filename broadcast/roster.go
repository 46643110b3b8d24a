package broadcast

import (
	"cmp"
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
)

// roster holds the member list, and the few members (targets) to which this node forwards.
type roster struct {
	listed  order // without the members that Memberlist hides; they would forward little
	running map[string]*memberlist.Node
	// departed holds the members that have left or failed within keepTime. Lost messages are still
	// exchanged with them, because a program may send its last messages after Leave.
	departed map[string]departure
	pruned   time.Time // when departed was last pruned
	targets  []target
	changed  time.Time
}

type departure struct {
	node *memberlist.Node
	at   time.Time
}

const (
	// copies is how many times a member is sent each message, to survive packet loss. With 10 %
	// loss, all nine are lost once in 10^9. Forwarding to random members instead of fixed ones
	// would need 23 copies for that.
	copies = 9

	// A member that can ask for lost messages is sent fewer copies, by this factor.
	thinning = 3

	// neighbours is how many of the next members in the circle are told each sender's newest
	// message until they acknowledge it.
	neighbours = 3
)

// target is a member to which this node forwards all messages.
type target struct {
	node        *memberlist.Node
	copies      int // copies of each batch; more than one if there are few members
	fewCopies   int // the lower number for a member that can ask for lost messages
	isNeighbour bool
}

func (r *roster) update(now time.Time, self string, listed, running []*memberlist.Node) {
	r.prune(now)
	before := r.running
	r.changed = now
	r.listed = newOrder(listed)
	r.running = make(map[string]*memberlist.Node, len(running))
	for _, n := range running {
		r.running[n.Name] = n
	}
	for name, n := range before {
		if r.running[name] == nil {
			r.depart(now, n)
		}
	}
	r.targets = r.listed.targetsOf(self)
	for _, t := range newOrder(running).targetsOf(self) {
		if _, isListed := r.listed.find(t.node.Name); !isListed {
			r.targets = append(r.targets, t)
		}
	}
}

func (r *roster) depart(now time.Time, n *memberlist.Node) {
	r.prune(now)
	r.departed[n.Name] = departure{n, now}
}

func (r *roster) prune(now time.Time) {
	if now.Sub(r.pruned) >= keepTime {
		r.pruned = now
		maps.DeleteFunc(r.departed, func(_ string, d departure) bool { return now.Sub(d.at) >= keepTime })
	}
}

// find returns the running or recently departed member with that name, or nil.
func (r *roster) find(now time.Time, name string) *memberlist.Node {
	if n := r.running[name]; n != nil {
		return n
	}
	if d, ok := r.departed[name]; ok && now.Sub(d.at) < keepTime {
		return d.node
	}
	return nil
}

// order arranges the members in a circle that is the same on all nodes. It is sorted by the hash of
// the name, because similar names are often in the same rack.
type order []position

type position struct {
	hash uint32
	name string
	node *memberlist.Node
}

func positionOf(name string) position {
	return position{hash: crc32.ChecksumIEEE([]byte(name)), name: name}
}

func (a position) compare(b position) int {
	return cmp.Or(cmp.Compare(a.hash, b.hash), cmp.Compare(a.name, b.name))
}

func newOrder(members []*memberlist.Node) order {
	o := make(order, len(members))
	for i, n := range members {
		o[i] = positionOf(n.Name)
		o[i].node = n
	}
	slices.SortFunc(o, position.compare)
	return o
}

func (o order) find(name string) (int, bool) {
	return slices.BinarySearchFunc(o, positionOf(name), position.compare)
}

func (o order) at(i int) *memberlist.Node { return o[i%len(o)].node }

// behind returns the index of the first member after name in the circle, and the number of members
// other than name.
func (o order) behind(name string) (first, others int) {
	i, found := o.find(name)
	if found {
		return i + 1, len(o) - 1
	}
	return i, len(o)
}

// targetsOf returns the members to which self forwards. They are at fixed distances in the circle,
// so every member receives from equally many nodes. The distances grow geometrically, so a message
// needs few hops.
func (o order) targetsOf(self string) (targets []target) {
	first, others := o.behind(self)
	if others == 0 {
		return nil
	}
	step := 0
	for i := range copies {
		if i < others {
			step = max(step+1, int(math.Pow(float64(others), float64(i)/copies)))
			targets = append(targets, target{node: o.at(first + step - 1), isNeighbour: i < neighbours})
		}
		targets[i%others].copies++
	}
	for i := range copies / thinning {
		targets[i*thinning*len(targets)/copies].fewCopies++
	}
	return targets
}
