package sim

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// nonMemberAddr is the address of an attacker that is not a node of the cluster.
var nonMemberAddr = netip.MustParseAddrPort("192.0.2.1:7946")

// rival restarts n with the name of another member, until the returned function is called.
func (c *Cluster) rival(n, of *Node, leaves bool) (over func()) {
	own := newNode(n.i, &c.options).Name
	if !n.stays() || n.Name != own || n.cluster != of.cluster {
		return nil
	}
	c.crash(n)
	n.Name = of.Name
	c.restart(n, false)
	back := func() {
		c.crash(n)
		n.Name = own
		c.restart(n, false)
	}
	return func() {
		switch {
		case !n.up: // another fault has stopped n, and decides when it restarts
			n.Name = own
		case leaves && !n.leaving:
			c.leave(n)
			c.After(leaveTimeout, back)
		default:
			back()
		}
	}
}

// forge makes an attacker send forged messages to n, until the returned function is called. An
// attacker that is a member also sends false member lists in push/pulls.
func (c *Cluster) forge(n *Node, from netip.AddrPort, name string, perSecond float64) (stop func()) {
	stopped := false
	var next func()
	next = func() {
		if stopped {
			return
		}
		c.After(time.Duration(float64(time.Second)/max(perSecond, 0.1)), next)
		if !n.up {
			return
		}
		var lies []wire.NodeState
		for _, victim := range c.Nodes {
			if victim.cluster != n.cluster {
				continue
			}
			a := wire.Alive{
				Node: []byte(victim.Name), Addr: victim.addr().Addr().AsSlice(), Port: victim.port,
				Vsn: []byte{swim.OldestProtocol, swim.NewestProtocol, n.Params.ProtocolVersion, 0, n.Params.DelegateMax, n.Params.DelegateVersion},
			}
			lies = append(lies, wire.NodeState{
				Name: a.Node, Addr: a.Addr, Port: a.Port, Vsn: a.Vsn, Incarnation: uint32(c.rng.IntN(5)), State: c.rng.IntN(4),
			})
			if c.rng.IntN(len(c.Nodes)) == 0 {
				c.handle(n, from, scenario.Forge(c.rng, a, name, from))
			}
		}
		if from != nonMemberAddr && c.rng.IntN(8) == 0 {
			c.merge(n, from.Addr(), netip.AddrPort{}, lies, nil, true)
		}
		c.perform(n)
	}
	next()
	return func() { stopped = true }
}

// forgeReports makes a malicious member report to all nodes each second that the victim loses
// packets, until the returned function is called.
func (c *Cluster) forgeReports(attacker, victim *Node) (stop func()) {
	stopped := false
	var next func()
	next = func() {
		if stopped {
			return
		}
		c.After(time.Second, next)
		for _, n := range c.Nodes {
			if n.up && n.cluster == attacker.cluster && !c.Net.Paused(n.i) {
				c.handle(n, attacker.addr(), scenario.ForgeReport(victim.Name, attacker.Name, attacker.addr()))
				c.perform(n)
			}
		}
	}
	next()
	return func() { stopped = true }
}
