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

// roster has the members, and knows which of them get the packets of this node.
type roster struct {
	listed   order // hidden members are left out, because they would forward little
	running  map[string]*memberlist.Node
	departed map[string]departure // within keepTime: a program sends its last messages after Leave
	pruned   time.Time            // departed
	targets  []target
	changed  time.Time
}

type departure struct {
	node *memberlist.Node
	at   time.Time
}

const (
	// copies is how often a member gets each message unless it is known to repair its losses. With 10 % loss, one
	// delivery in 10^9 fails. Random targets would need 23 copies for that.
	copies = 9

	// A member that repairs gets one of thinning copies.
	thinning = 3

	// neighbours is how many of the nearest targets must learn of every message: see peer.
	neighbours = 3
)

// target is a member that gets the batches and the digests of this node.
type target struct {
	node        *memberlist.Node
	copies      int // more than one if there are too few members
	fewCopies   int // while it repairs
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

// find returns a member that may be asked and answered, or nil.
func (r *roster) find(now time.Time, name string) *memberlist.Node {
	if n := r.running[name]; n != nil {
		return n
	}
	if d, ok := r.departed[name]; ok && now.Sub(d.at) < keepTime {
		return d.node
	}
	return nil
}

// order has members in a circle that all nodes share. It is sorted by hash, because names often follow racks.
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

// behind returns the index of the first member behind that name, and the number of members with another name.
func (o order) behind(name string) (first, others int) {
	i, found := o.find(name)
	if found {
		return i + 1, len(o) - 1
	}
	return i, len(o)
}

// targetsOf returns the members at fixed distances behind self, so each member is the target of equally many. The
// distances grow geometrically, so that a message needs few hops.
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
