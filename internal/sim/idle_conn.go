package sim

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// idleConn is one end of a crash-detection connection (Config.Wires). It is in Node.idleConns until
// the node closes it, or learns that it has ended.
type idleConn struct {
	node   *Node
	id     swim.DialID     // its ID in the core of node
	key    uint64          // its ID in simnet
	other  *idleConn       // nil until the connection is accepted
	ending swim.ConnEnding // how it has ended, once node learns of that
	path   swim.ConnPath
	proxy  bool // accepting end only: a proxy is in front of node
}

func everyIdleConn(*idleConn) bool { return true }

func (c *Cluster) newIdleConn(n *Node, id swim.DialID) *idleConn {
	c.lastID++
	w := &idleConn{node: n, id: id, key: c.lastID}
	n.idleConns = append(n.idleConns, w)
	return w
}

// acceptIdleConn offers another node's idle connection to the core of n, and reports whether n
// answers with an ack.
func (c *Cluster) acceptIdleConn(n *Node, opener *idleConn) bool {
	from := opener.node
	if !slices.Contains(from.idleConns, opener) {
		return false // the opener's process has ended
	}
	req := idleConnRequest(from, n)
	id, path := n.Core.AcceptIdleConn(c.now(n), swim.Opener{Host: from.addr().Addr(), Marked: !n.proxied, SeesMarks: true}, &req)
	opener.path = path
	if id != 0 {
		opener.other = c.newIdleConn(n, id)
		opener.other.other, opener.other.proxy = opener, n.proxied
	}
	return id != 0 || path == swim.PathProxied
}

func idleConnRequest(from, to *Node) wire.Ping {
	return wire.Ping{
		Node: []byte(to.Name), Want: swim.Opener{Marked: true}.Request(),
		SourceNode: []byte(from.Name), SourceAddr: from.addr().Addr().AsSlice(), SourcePort: from.port,
	}
}

// idleConnAnswered reports to the opener of an idle connection whether its request was answered in
// time.
func (c *Cluster) idleConnAnswered(w *idleConn, answered bool) {
	n := w.node
	if !answered || !n.Core.IdleConnOpened(c.now(n), w.id, w.path) {
		n.Core.IdleConnEnded(c.now(n), w.id, swim.ConnLapsed)
		c.closeIdleConns(n, !answered, func(other *idleConn) bool { return other == w })
	}
}

// closeIdleConns closes the matching idle connections of n. If broken is true, n sends no close
// notification, as in a crash.
func (c *Cluster) closeIdleConns(n *Node, broken bool, matches func(*idleConn) bool) {
	how := swim.ConnLapsed
	if broken {
		how = swim.ConnClosed
	}
	for _, w := range n.idleConns {
		if matches(w) && w.other != nil {
			c.notifyEnd(w.other, how)
		}
	}
	n.idleConns = slices.DeleteFunc(n.idleConns, matches)
}

// resetIdleConns breaks each idle connection of n with the probability share. It does so in the way
// that looks most like a crash: an undetected proxy closes both ends.
func (c *Cluster) resetIdleConns(n *Node, share float64) {
	for _, w := range n.idleConns {
		if w.other != nil && c.rng.Float64() < share {
			c.notifyEnd(w, swim.ConnClosed)
			c.notifyEnd(w.other, swim.ConnClosed)
		}
	}
}

// firewallResets resets each idle connection of n with the probability share. If unseen is true,
// only the other ends get the resets.
func (c *Cluster) firewallResets(n *Node, share float64, unseen bool) {
	for _, w := range n.idleConns {
		if w.other == nil || c.rng.Float64() >= share {
			continue
		}
		c.notifyEnd(w.other, swim.ConnReset)
		if unseen {
			c.keepAliveFails(w)
		} else {
			c.notifyEnd(w, swim.ConnReset)
		}
	}
}

// startProxy puts a proxy in front of n, and resets the idle connections of n so that they are
// opened again. The returned function kills the proxy, which closes the connections that pass
// through it.
func (c *Cluster) startProxy(n *Node) (die func()) {
	n.proxied = true
	c.firewallResets(n, 1, false)
	return func() {
		n.proxied = false
		for _, w := range n.idleConns {
			if w.proxy {
				c.notifyEnd(w, swim.ConnClosed)
				c.notifyEnd(w.other, swim.ConnClosed)
			}
		}
	}
}

// notifyEnd lets the node of w learn that this connection has ended, and how.
func (c *Cluster) notifyEnd(w *idleConn, how swim.ConnEnding) {
	w.ending = how
	if !c.Net.Close(w.other.node.i, w.node.i, w.key) {
		c.keepAliveFails(w)
	}
}

// keepAliveFails ends a connection at its next TCP keepalive, for a node that has not noticed that
// the other end is gone. If the other host is running again by then, that host resets the
// connection. w may be nil.
func (c *Cluster) keepAliveFails(w *idleConn) {
	if w == nil {
		return
	}
	c.After(time.Duration(c.rng.Int64N(int64(time.Minute))), func() {
		w.ending = swim.ConnLapsed
		if w.other.node.up {
			w.ending = swim.ConnReset
		}
		if !c.Net.Close(w.other.node.i, w.node.i, w.key) {
			c.keepAliveFails(w)
		}
	})
}

// idleConnClosed reports to the core of n that an idle connection has ended, unless n has closed it
// meanwhile.
func (c *Cluster) idleConnClosed(n *Node, key uint64) {
	if i := slices.IndexFunc(n.idleConns, func(w *idleConn) bool { return w.key == key }); i >= 0 {
		n.Core.IdleConnEnded(c.now(n), n.idleConns[i].id, n.idleConns[i].ending)
		n.idleConns = slices.Delete(n.idleConns, i, i+1)
	}
}
