package sim

import (
	"fmt"
	"net/netip"
	"strconv"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// Node is a simulated host, which runs at most one process at a time. Node 3 is "n3" in cases and
// traces. Its member has the same name, unless Options.Clusters or Options.NameLen changes that.
type Node struct {
	Name   string      // the member's name
	Core   *core.Core  // the core of the current process, or of the last one
	Params swim.Params // the parameters of Core

	i          int // index in Cluster.Nodes, and number in simnet
	cluster    int // which of Options.Clusters it belongs to
	host       int // the number in its IP address: i, until an address is recycled
	up         bool
	leaving    bool
	mute       bool // all its sends fail
	proxied    bool // a proxy accepts its incoming streams
	port       uint16
	generation int           // counts the processes that have started
	began      time.Duration // when the latest process started
	meta       int           // updates of metadata so far
	firstMeta  []byte        // the metadata with which its next process starts
	joined     []bool        // by node index: whether the last event reported it as a member
	idleConns  []*idleConn
	loan       *core.Loan // nil without Options.Borrowed
	inbound    inbound

	// These fields are used with Options.Check.
	views     []view                // what this node last knew of each node, by index
	steps     uint32                // how many steps have been checked
	roster    swim.Roster           // the members that users see
	timesSent map[string]sentUpdate // by message
	largest   int                   // the most members that it has known
}

// inbound counts the packets and streams that were sent to a node, including lost ones, and the
// whole member lists that it has received in push/pulls that others opened.
type inbound struct{ packets, streams, exchanges int }

// firstPort is the port of every node until it restarts at another one.
const firstPort = 7946

func newNode(i int, o *Options) *Node {
	name := fmt.Sprintf("n%0*d", max(1, o.NameLen-1), i/o.Clusters)
	return &Node{i: i, host: i, cluster: i % o.Clusters, Name: name, port: firstPort}
}

func (n *Node) String() string { return "n" + strconv.Itoa(n.i) }

// stays reports whether the process of n is running, and has not begun to leave.
func (n *Node) stays() bool { return n.up && !n.leaving }

// runsAt reports whether a process of n listens at that address.
func (n *Node) runsAt(addr netip.AddrPort) bool { return n.up && n.addr() == addr }

// resume lends n the member list that the nodes share with Options.Borrowed. Call it before the
// core of n runs.
func (n *Node) resume() {
	if n.loan != nil {
		n.loan.Resume()
	}
}

// start starts a new process at n, which knows no other node.
func (c *Cluster) start(n *Node) {
	p := swim.LAN()
	p.Name = n.Name
	// The delegate version shows which cluster a member belongs to.
	p.DelegateMax = uint8(c.options.Clusters - 1)
	p.DelegateVersion = uint8(n.cluster)
	if c.options.Params != nil {
		c.options.Params(&p)
	}
	c.Net.Restart(n.i, n.Core != nil && n.addr() != addrPort(n.Core.Self()))
	c.Net.SetPort(n.i, simnet.Plain)
	n.generation++
	n.began = c.Net.Now()
	n.up = true
	n.leaving = false
	n.mute = false
	n.loan = nil
	if !c.options.Borrowed {
		n.joined = make([]bool, len(c.Nodes))
	}
	if c.options.Check {
		n.views = make([]view, len(c.Nodes))
		n.roster = swim.Roster{}
	}
	n.timesSent, n.largest = map[string]sentUpdate{}, 1
	n.Params = p
	n.Core = core.New(p, simnet.NewRand(c.options.Seed, uint64(n.i)<<20|uint64(n.generation)))
	n.Core.CountPings()
	n.Core.Reconciler().SetClusterID(simnet.NewRand(c.options.Seed, 5<<60|uint64(n.i)<<20|uint64(n.generation)).Uint64())
	n.Core.Start(c.now(n), &swim.Node{
		Name: n.Name, Addr: n.addr().Addr().AsSlice(), Port: n.port, Meta: n.firstMeta,
		PMin: swim.OldestProtocol, PMax: swim.NewestProtocol, PCur: p.ProtocolVersion,
		DMin: p.DelegateMin, DMax: p.DelegateMax, DCur: p.DelegateVersion,
	})
	c.perform(n)
}

// A process can end in four ways. They differ in what peers see on its idle TCP connections for
// crash detection, and on new streams:
//
//	           idle connections   new streams
//	shutDown   notify the peer    are refused
//	kill       break              are refused
//	halt       break              get no answer: the host shuts down too
//	crash      time out later     get no answer: the host has lost power

func (c *Cluster) shutDown(n *Node) {
	c.closeIdleConns(n, false, everyIdleConn)
	n.up = false
	c.Net.Crash(n.i)
}

func (c *Cluster) kill(n *Node) {
	c.closeIdleConns(n, true, everyIdleConn)
	c.shutDown(n)
}

func (c *Cluster) halt(n *Node) {
	c.kill(n)
	c.Net.SetPort(n.i, simnet.Silent)
}

func (c *Cluster) crash(n *Node) {
	for _, w := range n.idleConns {
		c.keepAliveFails(w.other)
	}
	n.idleConns = nil
	c.halt(n)
}

// restart starts a new process at n, at another port if moved is true. It joins through
// a live node.
func (c *Cluster) restart(n *Node, moved bool) {
	if moved {
		n.port++
	}
	c.start(n)
	if via := c.liveAfter(n); via != nil {
		c.join(n, via)
	}
}

// recycle swaps the address of n with the address of a node that does not run, if there is such a
// node.
func (c *Cluster) recycle(n *Node) {
	for _, other := range c.Nodes {
		if !other.up && other != n {
			c.hosts[n.host], c.hosts[other.host] = other, n
			n.host, other.host = other.host, n.host
			n.port, other.port = other.port, n.port
			return
		}
	}
}

// leaveTimeout is how long a leaving process waits for its leave to complete before it ends.
const leaveTimeout = 5 * time.Second

// leave lets n leave the cluster. Then its process ends.
func (c *Cluster) leave(n *Node) {
	n.leaving = true
	wait := n.Core.Leave(c.now(n))
	generation := n.generation
	stop := func() {
		if n.up && n.generation == generation {
			c.shutDown(n)
		}
	}
	c.After(leaveTimeout, stop)
	if wait != 0 {
		c.waits[ticket{n, generation, wait}] = func(swim.Completion) { stop() }
	}
	c.perform(n)
}

// updateMeta gives n new metadata of size bytes.
func (c *Cluster) updateMeta(n *Node, size int) {
	n.meta++
	meta := make([]byte, size)
	copy(meta, strconv.Itoa(n.meta))
	n.resume()
	n.Core.UpdateMeta(c.now(n), meta)
	c.perform(n)
}

// watch makes n watch another node. It returns the function that ends the watch, or nil if n cannot
// watch.
func (c *Cluster) watch(n, other *Node) (stop func()) {
	if !n.up {
		return nil
	}
	process := n.Core
	w, err := process.Watch(c.now(n), other.Name, swim.WatchParams{Phi: 8})
	if err != nil {
		return nil
	}
	c.perform(n)
	return func() { process.Unwatch(w) }
}

// accuse delivers to n a suspect message about other, or a dead message if dead is true. The
// message names from as its sender.
func (c *Cluster) accuse(n, other *Node, incarnation uint32, from string, dead bool) {
	m := swim.Message{Type: wire.TypeSuspect, Suspect: wire.Suspect{Incarnation: incarnation, Node: []byte(other.Name), From: []byte(from)}}
	if dead {
		m = swim.Message{Type: wire.TypeDead, Dead: wire.Dead{Incarnation: incarnation, Node: m.Suspect.Node, From: m.Suspect.From}}
	}
	n.Core.Handle(c.now(n), &m)
	c.perform(n)
}

// live returns the nodes that run and do not leave.
func (c *Cluster) live() (nodes []*Node) {
	for _, n := range c.Nodes {
		if n.up && !n.leaving {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// liveAfter returns the next running node of n's cluster that is not leaving, or nil if there is
// none.
func (c *Cluster) liveAfter(n *Node) *Node {
	for i := 1; i < len(c.Nodes); i++ {
		if other := c.Nodes[(n.i+i)%len(c.Nodes)]; other.up && !other.leaving && other.cluster == n.cluster {
			return other
		}
	}
	return nil
}

// named returns the node that has this name in the cluster of n, or nil if the name is not that of
// a node.
func (c *Cluster) named(n *Node, name string) *Node {
	i, err := strconv.Atoi(name[1:])
	if err != nil {
		return nil
	}
	return c.Nodes[i*c.options.Clusters+n.cluster]
}

// addr returns where n listens.
func (n *Node) addr() netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(n.host >> 16), byte(n.host >> 8), byte(n.host)}), n.port)
}

// addrPort returns the address of a member.
func addrPort(m *swim.Node) netip.AddrPort {
	ip, _ := netip.AddrFromSlice(m.Addr)
	return netip.AddrPortFrom(ip.Unmap(), m.Port)
}

// at returns the node that has that address, or nil if no node has it.
func (c *Cluster) at(addr netip.AddrPort) *Node {
	if !addr.Addr().Is4() {
		return nil
	}
	b := addr.Addr().As4()
	host := int(b[1])<<16 | int(b[2])<<8 | int(b[3])
	if b[0] != 10 || host >= len(c.hosts) || c.hosts[host].port != addr.Port() {
		return nil
	}
	return c.hosts[host]
}
