package sim

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// wireEnd is one end of a wire. It is in Node.wires until the node closes it, or learns that it
// has ended.
type wireEnd struct {
	node   *Node
	id     swim.DialID // in the core of node
	key    uint64      // in simnet
	other  *wireEnd    // nil until the wire is accepted
	broken bool        // what node will learn: the wire has ended without a farewell
}

func everyWire(*wireEnd) bool { return true }

func (c *Cluster) newWire(n *Node, id swim.DialID) *wireEnd {
	c.lastID++
	w := &wireEnd{node: n, id: id, key: c.lastID}
	n.wires = append(n.wires, w)
	return w
}

// acceptWire asks the core of n whether it takes the wire of another node.
func (c *Cluster) acceptWire(n *Node, opener *wireEnd) bool {
	from := opener.node
	if !slices.Contains(from.wires, opener) {
		return false // its process has ended
	}
	req := wire.Ping{Node: []byte(n.Name), SourceNode: []byte(from.Name), SourceAddr: from.addr().Addr().AsSlice(), SourcePort: from.port}
	id := n.Core.AcceptWire(c.now(n), from.addr().Addr(), &req)
	if id != 0 {
		opener.other = c.newWire(n, id)
		opener.other.other = opener
	}
	return id != 0
}

// wireAnswered tells the opener of a wire whether it was accepted in time.
func (c *Cluster) wireAnswered(w *wireEnd, accepted bool) {
	n := w.node
	if !accepted || !n.Core.WireOpened(c.now(n), w.id) {
		n.Core.WireEnded(c.now(n), w.id, false)
		c.closeWires(n, !accepted, func(other *wireEnd) bool { return other == w })
	}
}

// closeWires closes the wires of n that match. broken says that n sends no farewell.
func (c *Cluster) closeWires(n *Node, broken bool, matches func(*wireEnd) bool) {
	for _, w := range n.wires {
		if matches(w) && w.other != nil {
			c.tellEnd(w.other, broken)
		}
	}
	n.wires = slices.DeleteFunc(n.wires, matches)
}

// resetWires breaks each wire of n with a probability, as a firewall does: both ends are told.
func (c *Cluster) resetWires(n *Node, share float64) {
	for _, w := range n.wires {
		if w.other != nil && c.rng.Float64() < share {
			c.tellEnd(w, true)
			c.tellEnd(w.other, true)
		}
	}
}

// tellEnd sends the node of w the news that its wire has ended.
func (c *Cluster) tellEnd(w *wireEnd, broken bool) {
	if w.broken = broken; !c.Net.Close(w.other.node.i, w.node.i, w.key) {
		c.keepAliveFails(w)
	}
}

// keepAliveFails ends a wire with its next keepalive, because its node has not noticed that the other end is gone.
// If the other host runs again by then, it resets the wire. w may be nil.
func (c *Cluster) keepAliveFails(w *wireEnd) {
	if w == nil {
		return
	}
	c.After(time.Duration(c.rng.Int64N(int64(time.Minute))), func() {
		if w.broken = w.other.node.up; !c.Net.Close(w.other.node.i, w.node.i, w.key) {
			c.keepAliveFails(w)
		}
	})
}

// wireClosed tells the core of n that a wire has ended, unless n has closed it meanwhile.
func (c *Cluster) wireClosed(n *Node, key uint64) {
	if i := slices.IndexFunc(n.wires, func(w *wireEnd) bool { return w.key == key }); i >= 0 {
		n.Core.WireEnded(c.now(n), n.wires[i].id, n.wires[i].broken)
		n.wires = slices.Delete(n.wires, i, i+1)
	}
}
