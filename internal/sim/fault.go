package sim

import (
	"math"
	"time"

	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
)

// Fault is one thing that goes wrong, or that a user does.
type Fault = scenario.Fault

// faultVerbs lists the kinds of fault, and how many nodes each one names; -1 is any number. Below,
// "connections" are the idle TCP connections for crash detection. As text:
//
//	12s crash n3 for=10s moved       the host loses power, and another process starts 10 s later;
//	                                 moved: at a new port; recycled: at the address of another
//	                                 node that does not run
//	12s kill n3 for=10s              the same, but only the process dies; also: halt, the host
//	                                 shuts down; shutdown, the program calls Shutdown
//	12s leave n3 for=10s             it leaves, its process ends, and another one starts
//	12s rival n3 n4 for=9s goodbye   n3 restarts with the name of n4, and later with its own;
//	                                 goodbye: it leaves before the second restart
//	12s pause n3 for=5s stopped      it sends and receives nothing; stopped: its timers stop too
//	12s slow n3 by=500ms for=9s      it reads packets late, by up to 500 ms
//	12s clock n3 by=-3s              its clock jumps
//	12s mute n3 for=5s               all its sends fail
//	12s reset n3 share=0.5           an undetected proxy closes a share of its connections
//	12s reject n3 share=0.5 for=5s   the same, and a firewall rejects its new streams and packets
//	12s firewall n3 share=1 for=1s   the same, but the connections are reset; unseen: only their
//	                                 other ends get the reset
//	12s proxy n3 for=9s              a proxy accepts its incoming streams, and then dies
//	12s backlog n3 for=5s            its accept queue is full
//	12s starve n3 share=2000 for=5s  its host sends at most 2,000 bytes per second
//	12s lossy n3 share=0.8 for=9s    its host loses a share of all packets; in, out: only in that
//	                                 direction; udp: its streams lose nothing
//	12s cut n3 n4 for=5s             nothing passes from n3 to n4
//	12s partition n3 n4 for=5s       nothing passes between these nodes and the others
//	12s loss share=0.2 for=5s        a share of all packets is lost; also: duplicate, reorder
//	12s latency by=50ms for=5s       all packets take longer, by 50 ms on average; the end
//	                                 of one of these four faults ends the others too
//	12s limit share=0.2 for=9s       all nodes share one CPU, with 0.2 thousandths of a core for
//	                                 each; an idle node uses 0.34
//	12s meta n3 share=100            new metadata of 100 bytes
//	12s accuse n3 n4 share=5 dead    n3 gets a forged suspect or dead message about n4, with an
//	                                 incarnation that is 5 above the true one
//	12s forge n3 share=5 for=9s      a non-member sends n3 five forged messages a second
//	12s lie n3 n4 share=5 for=9s     n3 sends n4 such messages, and false lists in push/pulls
//	12s report n3 n4 for=9s          each second, n3 tells all nodes that n4 loses packets
//	12s ping n3 n4                   the program of n3 pings n4
//	12s watch n3 n4 for=9s           the program of n3 watches n4, with phi 8
//	12s join n3 n4                   the program of n3 joins n4
var faultVerbs = map[string]int{
	"crash": 1, "leave": 1, "pause": 1, "slow": 1, "clock": 1, "mute": 1, "starve": 1, "meta": 1, "forge": 1,
	"kill": 1, "halt": 1, "shutdown": 1, "reset": 1, "reject": 1, "backlog": 1, "firewall": 1, "proxy": 1, "limit": 0, "lossy": 1, "report": 2,
	"rival": 2, "lie": 2, "cut": 2, "accuse": 2, "ping": 2, "watch": 2, "join": 2, "partition": -1, "loss": 0, "duplicate": 0, "reorder": 0, "latency": 0,
}

// endings maps each fault that ends a process to the method that does so.
var endings = map[string]func(*Cluster, *Node){
	"crash": (*Cluster).crash, "kill": (*Cluster).kill, "halt": (*Cluster).halt, "shutdown": (*Cluster).shutDown, "leave": (*Cluster).leave,
}

// Schedule makes a fault happen at its time, or now if that has passed.
func (c *Cluster) Schedule(f Fault) {
	c.quiet = never
	c.After(f.At-c.Net.Now(), func() {
		if undo := c.apply(f); undo != nil && f.Lasts > 0 {
			c.After(f.Lasts, undo)
		}
	})
}

// apply makes a fault happen and returns the function that ends it. It does nothing if the fault
// needs a process that does not run.
func (c *Cluster) apply(f Fault) (undo func()) {
	if f.Verb == "partition" {
		c.lastID++
		c.Net.Partition(int(c.lastID), f.Nodes...)
		return func() { c.Net.Partition(0, f.Nodes...) }
	}
	switch faultVerbs[f.Verb] {
	case 1:
		return c.applyToNode(f, c.Nodes[f.Nodes[0]])
	case 2:
		return c.applyToPair(f, c.Nodes[f.Nodes[0]], c.Nodes[f.Nodes[1]])
	}
	return c.applyToAll(f)
}

// applyToNode is apply for the faults that name one node.
func (c *Cluster) applyToNode(f Fault, n *Node) (undo func()) {
	if !n.stays() {
		return nil
	}
	generation := n.generation
	if end := endings[f.Verb]; end != nil {
		end(c, n)
		return func() { c.bringBack(n, generation, f.Word) }
	}
	alive := func() bool { return n.up && n.generation == generation }
	plainPort := func() {
		if alive() {
			c.Net.SetPort(n.i, simnet.Plain)
		}
	}
	switch f.Verb {
	case "reset":
		c.resetIdleConns(n, f.Share)
	case "reject":
		c.resetIdleConns(n, f.Share)
		c.Net.SetPort(n.i, simnet.Rejects)
		return plainPort
	case "firewall":
		c.firewallResets(n, f.Share, f.Word == "unseen")
		c.Net.SetPort(n.i, simnet.Rejects)
		return plainPort
	case "proxy":
		return c.startProxy(n)
	case "backlog":
		c.Net.SetPort(n.i, simnet.Silent)
		return plainPort
	case "pause":
		c.Net.Pause(n.i, f.Word == "stopped")
		return func() {
			if alive() {
				c.Net.Resume(n.i)
			}
		}
	case "slow":
		c.Net.Slow(n.i, simnet.Delay{Spread: f.By})
		return func() { c.Net.Slow(n.i, simnet.Delay{}) }
	case "clock":
		c.Net.JumpClock(n.i, f.By)
	case "mute":
		n.mute = true
		return func() { n.mute = false }
	case "starve":
		c.Net.SetBandwidth(n.i, f.Share, time.Second)
		return func() { c.Net.SetBandwidth(n.i, 0, 0) }
	case "lossy":
		in, out := f.Directions()
		c.Net.SetLoss(n.i, simnet.NodeLoss{In: in, Out: out, OnlyPackets: f.Word == "udp"})
		return func() { c.Net.SetLoss(n.i, simnet.NodeLoss{}) }
	case "meta":
		c.updateMeta(n, int(f.Share))
	case "forge":
		return c.forge(n, nonMemberAddr, "n0", f.Share)
	}
	return nil
}

// bringBack starts a new process at n, if the process of that generation has ended and no other has
// started since. word is the fault's option: "moved", "recycled" or none.
func (c *Cluster) bringBack(n *Node, generation int, word string) {
	if n.up || n.generation != generation {
		return
	}
	if word == "recycled" {
		c.recycle(n)
	}
	c.restart(n, word == "moved")
}

// applyToPair is apply for the faults that name two nodes.
func (c *Cluster) applyToPair(f Fault, n, to *Node) (undo func()) {
	switch f.Verb {
	case "report":
		return c.forgeReports(n, to)
	case "cut":
		c.Net.Cut(n.i, to.i)
		return func() { c.Net.Mend(n.i, to.i) }
	case "accuse":
		if n.up && to.Core != nil {
			incarnation := uint32(min(uint64(to.Core.Incarnation())+uint64(f.Share), math.MaxUint32))
			c.accuse(n, to, incarnation, "x", f.Word == "dead")
		}
	case "rival":
		return c.rival(n, to, f.Word == "goodbye")
	case "lie":
		if n.cluster == to.cluster {
			return c.forge(to, n.addr(), n.Name, f.Share)
		}
	case "ping":
		if n.up && to.up {
			n.Core.Ping(c.now(n), swim.Endpoint{Addr: to.addr(), Name: to.Name})
			c.perform(n)
		}
	case "watch":
		return c.watch(n, to)
	case "join":
		if n.stays() && to.up && n.cluster == to.cluster {
			c.join(n, to)
		}
	}
	return nil
}

// applyToAll is apply for the faults that name no node.
func (c *Cluster) applyToAll(f Fault) (undo func()) {
	if f.Verb == "limit" {
		c.limitCPU(f.Share / 1000 * float64(len(c.Nodes)))
		return func() { c.limitCPU(0) }
	}
	link := c.Net.Default()
	switch f.Verb {
	case "loss":
		link.Loss = f.Share
	case "duplicate":
		link.Duplicate = f.Share
	case "reorder":
		link.Reorder = f.Share
	case "latency":
		link.Latency = simnet.Delay{Min: link.Latency.Min, Spread: f.By, Shape: simnet.Exponential}
	}
	c.Net.SetDefault(link)
	return func() { c.Net.SetDefault(c.options.Link) }
}

// limitCPU makes all nodes share this number of CPU cores. 0 ends the limit.
func (c *Cluster) limitCPU(cores float64) {
	all := make([]int, len(c.Nodes))
	for i := range all {
		all[i] = i
	}
	c.Net.LimitCPU(cores, all...)
}

// endFaults ends all faults at once. Nodes that do not run stay down.
func (c *Cluster) endFaults() {
	// A wrong entry in a member list may outlast its cause by some seconds.
	c.quiet = c.Net.Now() + 10*time.Second
	c.Net.Heal()
	c.limitCPU(0)
	c.options.Link = LocalLink // otherwise a pending undo would restore the lossy link
	c.Net.SetDefault(LocalLink)
	for _, n := range c.Nodes {
		n.mute = false
		c.Net.SetLoss(n.i, simnet.NodeLoss{})
		c.Net.SetBandwidth(n.i, 0, 0)
		c.Net.Slow(n.i, simnet.Delay{})
		if n.up {
			c.Net.SetPort(n.i, simnet.Plain)
			c.Net.Resume(n.i)
		}
	}
}
