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
	id     swim.DialID     // in the core of node
	key    uint64          // in simnet
	other  *wireEnd        // nil until the wire is accepted
	ending swim.WireEnding // what node will learn
	path   swim.WirePath
	proxy  bool // at the acceptor's end: the wire leads through the proxy of node
}

func everyWire(*wireEnd) bool { return true }

func (c *Cluster) newWire(n *Node, id swim.DialID) *wireEnd {
	c.lastID++
	w := &wireEnd{node: n, id: id, key: c.lastID}
	n.wires = append(n.wires, w)
	return w
}

// acceptWire asks the core of n about the wire of another node, and reports whether n answers with an ack.
func (c *Cluster) acceptWire(n *Node, opener *wireEnd) bool {
	from := opener.node
	if !slices.Contains(from.wires, opener) {
		return false // its process has ended
	}
	req := wireRequest(from, n)
	id, path := n.Core.AcceptWire(c.now(n), swim.Opener{Host: from.addr().Addr(), Marked: !n.proxied, SeesMarks: true}, &req)
	opener.path = path
	if id != 0 {
		opener.other = c.newWire(n, id)
		opener.other.other, opener.other.proxy = opener, n.proxied
	}
	return id != 0 || path == swim.PathProxied
}

func wireRequest(from, to *Node) wire.Ping {
	return wire.Ping{
		Node: []byte(to.Name), Want: swim.Opener{Marked: true}.Request(),
		SourceNode: []byte(from.Name), SourceAddr: from.addr().Addr().AsSlice(), SourcePort: from.port,
	}
}

// wireAnswered tells the opener of a wire whether it was answered in time.
func (c *Cluster) wireAnswered(w *wireEnd, answered bool) {
	n := w.node
	if !answered || !n.Core.WireOpened(c.now(n), w.id, w.path) {
		n.Core.WireEnded(c.now(n), w.id, swim.WireLapsed)
		c.closeWires(n, !answered, func(other *wireEnd) bool { return other == w })
	}
}

// closeWires closes the wires of n that match. broken says that n sends no close notification.
func (c *Cluster) closeWires(n *Node, broken bool, matches func(*wireEnd) bool) {
	how := swim.WireLapsed
	if broken {
		how = swim.WireClosed
	}
	for _, w := range n.wires {
		if matches(w) && w.other != nil {
			c.notifyEnd(w.other, how)
		}
	}
	n.wires = slices.DeleteFunc(n.wires, matches)
}

// resetWires breaks each wire of n with a probability, in the way that looks most like a crash: a proxy
// that was not found closes both ends.
func (c *Cluster) resetWires(n *Node, share float64) {
	for _, w := range n.wires {
		if w.other != nil && c.rng.Float64() < share {
			c.notifyEnd(w, swim.WireClosed)
			c.notifyEnd(w.other, swim.WireClosed)
		}
	}
}

// firewallResets resets each wire of n with a probability. If unseen is true, only the other ends get the resets.
func (c *Cluster) firewallResets(n *Node, share float64, unseen bool) {
	for _, w := range n.wires {
		if w.other == nil || c.rng.Float64() >= share {
			continue
		}
		c.notifyEnd(w.other, swim.WireReset)
		if unseen {
			c.keepAliveFails(w)
		} else {
			c.notifyEnd(w, swim.WireReset)
		}
	}
}

// startProxy puts a proxy in front of n. The wires of n are reset, so that they are opened anew. When the
// proxy dies, the wires that lead through it are closed.
func (c *Cluster) startProxy(n *Node) (die func()) {
	n.proxied = true
	c.firewallResets(n, 1, false)
	return func() {
		n.proxied = false
		for _, w := range n.wires {
			if w.proxy {
				c.notifyEnd(w, swim.WireClosed)
				c.notifyEnd(w.other, swim.WireClosed)
			}
		}
	}
}

// notifyEnd tells the node of w that its wire has ended.
func (c *Cluster) notifyEnd(w *wireEnd, how swim.WireEnding) {
	w.ending = how
	if !c.Net.Close(w.other.node.i, w.node.i, w.key) {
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
		w.ending = swim.WireLapsed
		if w.other.node.up {
			w.ending = swim.WireReset
		}
		if !c.Net.Close(w.other.node.i, w.node.i, w.key) {
			c.keepAliveFails(w)
		}
	})
}

// wireClosed tells the core of n that a wire has ended, unless n has closed it meanwhile.
func (c *Cluster) wireClosed(n *Node, key uint64) {
	if i := slices.IndexFunc(n.wires, func(w *wireEnd) bool { return w.key == key }); i >= 0 {
		n.Core.WireEnded(c.now(n), n.wires[i].id, n.wires[i].ending)
		n.wires = slices.Delete(n.wires, i, i+1)
	}
}
