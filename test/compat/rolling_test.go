package compat

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/swimguard/memberlist"
)

// replacedNodes is the usual size of the cluster that is replaced.
const replacedNodes = 7

// replacement is how a node makes room for its successor, which has its name
// and address.
type replacement string

const (
	gracefully replacement = "leaving"   // Leave, then Shutdown
	abruptly   replacement = "restarted" // Shutdown alone: back before anybody suspects
)

// roll moves a cluster node by node from the incumbent to this library, and then back. User
// messages flow meanwhile.
func roll(t *testing.T, m medium, md mode, pc pace, how replacement, size int) {
	c := newCluster(t, m, md, pc, proportion{theirs: size, first: theirs})
	defer c.close()
	for i := range c.plan {
		c.plan[i] = c.setup(fmt.Sprintf("node-%d", i), i%2 == 0)
	}
	c.start()
	for _, n := range c.nodes[1:] {
		if err := n.join(c.nodes[0].addr()); err != nil {
			t.Fatalf("%s joins: %v", n.name(), err)
		}
	}
	c.eventually(3*c.unit, "join", agree(c.nodes))
	users := c.talk()
	stages := md.stages
	if stages == nil {
		stages = []stage{{kind: ours}, {kind: theirs}}
	}
	before := stage{kind: theirs}
	for _, st := range stages {
		k := st.kind
		if st.policy == memberlist.SealRequired {
			c.eventually(3*c.unit, "readiness", c.oldSealing)
		}
		for _, s := range c.plan {
			s.policy = st.policy
			i := slices.IndexFunc(c.nodes, func(n node) bool { return n.name() == s.name })
			c.replace(users, c.nodes[i], k, s, how)
			if md.stages != nil {
				// v0.7.0 in the place of SealPreferred misses packets until the others hear of the change.
				c.liveOn(k == ours || before.policy == memberlist.SealCompatible)
			}
		}
		before = st
		if got := len(c.of(k)); got != size {
			t.Fatalf("%d nodes are %s", got, k)
		}
	}
	checkTruth(c)
	t.Logf("%d reliable messages, none lost", users.end())
}

// liveOn checks that no node fails in three probe intervals. If packets is set, it also checks that
// packets arrive between all nodes.
func (c *cluster) liveOn(packets bool) {
	c.t.Helper()
	since := c.marks()
	if packets {
		sendAll(c, c.nodes, "packet", node.sendPacket)
	}
	c.wait(3 * c.pace.probe)
	if why := c.nobodyLeft(since); why != "" {
		c.t.Error(why)
	}
}

// oldSealing explains which node is not ready for SealRequired.
func (c *cluster) oldSealing() string {
	for _, n := range c.nodes {
		if r, err := n.(*ourNode).list.Readiness(context.Background()); err != nil || len(r.OldSealing) > 0 {
			return fmt.Sprintf("%s: %+v, %v", n.name(), r, err)
		}
	}
	return ""
}

// replace stops old, and starts a node of the kind k with the same name and address.
func (c *cluster) replace(users *traffic, old node, k kind, s setup, how replacement) {
	c.t.Helper()
	since := c.marks()
	delete(since, old)
	addr := old.addr()
	if how == gracefully {
		if err := old.leave(3 * c.unit * c.pace.patience); err != nil {
			c.t.Fatalf("%s leaves: %v", old.name(), err)
		}
		c.remove(old)
		// The incumbent's gossip sometimes misses a node; push/pull reaches the rest.
		c.eventually(3*c.unit, "leave", agree(c.nodes))
	}
	c.remove(old)
	users.without(old)
	old.shutdown()
	n := c.add(k, s)
	if n.addr() != addr {
		c.t.Fatalf("%s was at %v and is now at %v", n.name(), addr, n.addr())
	}
	if err := n.join(c.nodes[0].addr()); err != nil {
		c.t.Fatalf("%s joins: %v", n.name(), err)
	}
	c.eventually(6*c.unit, "replacement", agree(c.nodes))
	users.with(n)
	for m, mark := range since {
		c.unharmed(m, mark, old.name(), how)
	}
}

// unharmed checks the events and the log of n while another node was replaced. n may report only
// the leave of the replaced node, and only if that node has called Leave.
func (c *cluster) unharmed(n node, since mark, replaced string, how replacement) {
	c.t.Helper()
	leaves := 0
	for _, e := range n.book().eventsSince(since) {
		switch {
		case e.kind != "leave":
		case e.name != replaced:
			c.t.Errorf("%s was told that %s is gone, while %s was replaced", n.name(), e.name, replaced)
		case n.kind() == ours && !e.left:
			c.t.Errorf("%s was told that %s failed; it left", n.name(), replaced)
		default:
			leaves++
		}
	}
	if want := map[replacement]int{gracefully: 1, abruptly: 0}[how]; leaves != want {
		c.t.Errorf("%s was told %d times that %s is gone, not %d times", n.name(), leaves, replaced, want)
	}
	accusations := []string{" as failed, "}
	if c.pace.exact() && how == gracefully { // a node that restarts may still owe an ack
		accusations = append(accusations, "no acks received")
	}
	for _, a := range accusations {
		if lines := n.book().logSince(since, a); len(lines) > 0 {
			c.t.Errorf("%s logged %q while %s was replaced", n.name(), lines, replaced)
		}
	}
}
