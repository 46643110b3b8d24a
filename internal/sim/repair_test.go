//go:build !race

package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests cover "Missed updates" in docs/protocol.md.

// countRepairs counts the repairs from now on, by the name of the member that is dialed.
func (c *Cluster) countRepairs() map[string]int {
	dialed := map[string]int{}
	c.OnTrace = func(_ *Node, e swim.TraceEvent) {
		if e.Kind == swim.TraceRepair {
			dialed[e.Node]++
		}
	}
	return dialed
}

// makeDistant gives n a round trip of 200 ms to all others.
func (c *Cluster) makeDistant(n *Node) {
	far := &simnet.Link{Latency: simnet.Delay{Min: 100 * time.Millisecond}}
	for _, other := range c.Nodes {
		c.Net.SetLink(n.i, other.i, far)
		c.Net.SetLink(other.i, n.i, far)
	}
}

// throttle lets n run for 10 ms in each 100.
func (c *Cluster) throttle(n *Node) {
	c.Net.Pause(n.i, true)
	c.After(90*time.Millisecond, func() { c.Net.Resume(n.i) })
	c.After(100*time.Millisecond, func() { c.throttle(n) })
}

func TestListsThatAgreeNeedNoRepair(t *testing.T) {
	testkit.Slow(t)
	for _, size := range testkit.Sample(t, []int{3, 33, 200}, []int{3, 33}) {
		c := warmCluster(size, 1, LocalLink, nil)
		c.makeDistant(c.Nodes[0])
		c.throttle(c.Nodes[2])
		repairs, victim := c.countRepairs(), c.Nodes[1]
		for range 60 {
			for _, n := range c.Nodes[2:] {
				forged := wire.Ping{SeqNo: 1, Node: []byte(n.Name), SourceNode: []byte(victim.Name), Checksum: 1}
				c.handle(n, victim.addr(), forged.Append(nil))
				c.perform(n)
			}
			c.Run(time.Second / 2)
		}
		if len(repairs) > 0 {
			t.Errorf("%d members with forged checksums: repairs with %v", size, repairs)
		}
		c.keepChanging()
		c.Run(30 * time.Second)
		t.Logf("%d members with two changes a second: repairs with %v", size, repairs)
		if len(repairs) > 2+size/10 {
			t.Error("these are too many")
		}
	}
}

// Half of the members miss the same update, and must not all ask one member.
func TestRepairsSpreadOverTheMembers(t *testing.T) {
	testkit.Slow(t)
	for _, size := range testkit.Sample(t, []int{3, 33, 200}, []int{3, 33}) {
		c := warmCluster(size, 1, LocalLink, nil)
		c.makeDistant(c.Nodes[0])
		c.throttle(c.Nodes[1])
		c.Run(10 * time.Second)
		repairs := c.countRepairs()
		for i := range size / 2 {
			c.Net.Partition(1, i)
		}
		c.updateMeta(c.Nodes[size-1], 8)
		c.Run(2 * time.Second)
		c.Net.Heal()
		c.Run(5 * time.Second)
		if !c.listsAreRight(c.Nodes[size-1:]) {
			t.Errorf("%d members: %s", size, c.Disagreement())
		}
		for name, n := range repairs {
			if n > 4 {
				t.Errorf("%d members: %d repairs with %s", size, n, name)
			}
		}
	}
}

func TestMemberThatAnswersSurvivesADeadEntry(t *testing.T) {
	for name, trouble := range map[string]func(c *Cluster, n *Node){
		"is distant":   (*Cluster).makeDistant,
		"is throttled": (*Cluster).throttle,
		"answers only indirect pings": func(c *Cluster, n *Node) {
			c.Net.Cut(0, n.i)
			c.After(15*time.Second, c.Net.Heal)
		},
		"is stopped for 3.5 s": func(c *Cluster, n *Node) {
			c.Net.Pause(n.i, true)
			c.After(3500*time.Millisecond, func() { c.Net.Resume(n.i) })
		},
	} {
		for _, size := range []int{4, 33} {
			c := warmCluster(size, 1, LocalLink, nil)
			left, first, suspect := c.countLeaves(), c.Nodes[0], c.Nodes[1]
			trouble(c, suspect)
			entry := wire.NodeState{Name: []byte(suspect.Name), Incarnation: suspect.Core.Incarnation(), State: int(swim.Dead)}
			first.Core.Merge(c.now(first), core.Origin{}, []wire.NodeState{entry})
			c.perform(first)
			c.Run(time.Minute)
			if len(left) > 0 || c.Disagreement() != "" {
				t.Errorf("one of %d %s: reported as gone: %v. %s", size, name, left, c.Disagreement())
			}
		}
	}
}

func TestRepairRespectsTheSelection(t *testing.T) {
	c := warmCluster(16, 1, LocalLink, nil)
	for _, n := range c.Nodes {
		n.Core.Select(swim.Selection{Pool: map[string]bool{"n1": true, "n2": true}})
	}
	repairs := c.countRepairs()
	c.Net.Partition(1, 0)
	c.updateMeta(c.Nodes[1], 8)
	c.Run(3 * time.Second)
	c.Net.Heal()
	c.Run(10 * time.Second)
	for name := range repairs {
		if name != "n1" && name != "n2" {
			t.Errorf("a repair with %s", name)
		}
	}
	if len(repairs) == 0 {
		t.Error("no repair")
	}
}

// Members of hashicorp/memberlist send no checksums, so beside them n0 needs the push/pulls that
// follow its join, its return and its pause. Each fault lets n0 miss the update.
func TestUpdatesArriveBesideMembersWithoutChecksums(t *testing.T) {
	for name, fault := range map[string]func(c *Cluster, update func()){
		"join": func(c *Cluster, update func()) {
			c.shutDown(c.Nodes[0])
			c.Run(time.Minute)
			c.restart(c.Nodes[0], false)
			c.Run(50 * time.Millisecond)
			c.Net.SetLoss(0, simnet.NodeLoss{In: 1})
			update()
			c.Run(500 * time.Millisecond)
			c.Net.SetLoss(0, simnet.NodeLoss{})
		},
		"return": func(c *Cluster, update func()) {
			c.Net.Partition(1, 0)
			update()
			c.Run(25 * time.Second)
			c.Net.Heal()
		},
		"pause": func(c *Cluster, update func()) {
			c.Net.Partition(1, 0)
			update()
			c.After(5*time.Second, c.Net.Heal)
			c.stopFor(c.Nodes[0], 10*time.Second)
		},
	} {
		var took []time.Duration
		for seed := range uint64(9) {
			c := warmCluster(16, seed, LocalLink, func(p *swim.Params) {
				if p.Name != "n0" {
					*p = p.Without("checksums")
				}
			})
			fault(c, func() { c.updateMeta(c.Nodes[2], 8) })
			ended := c.Net.Now()
			c.RunUntil(time.Minute, time.Second/10, func() bool { return c.listsAreRight(c.Nodes[2:3]) })
			took = append(took, c.Net.Now()-ended)
		}
		t.Logf("%s: %v", name, took)
		if slices.Max(took) > 5*time.Second {
			t.Errorf("after its %s, the list is right too late", name)
		}
	}
}

func TestMergerIsKnownAtOnce(t *testing.T) {
	for seed := range uint64(10) {
		c := New(Options{Nodes: 27, Absent: 3, Seed: seed, Link: LocalLink, Warm: true})
		small := c.Nodes[24:]
		c.start(small[0])
		for _, n := range small[1:] {
			c.start(n)
			c.join(n, small[0])
		}
		c.Run(15 * time.Second)
		c.join(small[0], c.Nodes[0])
		c.Run(time.Second / 2)
		if d := c.disagreement(c.Nodes); d != "" {
			t.Errorf("seed %d: %s", seed, d)
		}
	}
}
