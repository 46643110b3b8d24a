package sim

import (
	"net/netip"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// During a partition, a malicious member gives its own side one cluster id after the other, until
// that side has forgotten the id that the other side knows.
func TestPartitionHealsInSpiteOfForgedClusterIDs(t *testing.T) {
	testkit.Long(t)
	for seed := range uint64(20) {
		c := New(Options{Nodes: 8, Seed: seed, Link: LocalLink, Warm: true})
		for _, n := range c.Nodes {
			n.Core.Reconciler().SetClusterID(1 << 40)
		}
		c.Run(time.Minute)
		for i := range 4 {
			c.Net.Partition(1, i)
		}
		c.Run(2 * time.Minute)
		for i := range 10 {
			ids := make(swim.ClusterIDs, 8)
			ids[7] = byte(20 - i)
			n := c.Nodes[i%4]
			c.merge(n, netip.Addr{}, netip.AddrPort{}, c.statesOf(n), ids, true)
			c.Run(40 * time.Second)
		}
		c.Net.Heal()
		c.Run(5 * time.Minute)
		if d := c.disagreement(c.Nodes); d != "" {
			t.Errorf("seed %d: %s", seed, d)
		}
	}
}

// A non-member gives a member of a small cluster one forged id after the other. The members must
// still exchange tables, and find each other after a partition.
func TestForgedClusterIDsSeparateNobody(t *testing.T) {
	for _, known := range []bool{false, true} { // the non-member has read the id of the cluster
		c := New(Options{Nodes: 2, Seed: 1, Link: LocalLink, Warm: true, Check: true})
		for _, n := range c.Nodes {
			n.Core.Reconciler().SetClusterID(1 << 40)
		}
		for i := range 10 {
			n, ids := c.Nodes[1], make(swim.ClusterIDs, 8)
			ids[7] = byte(20 - i)
			if known {
				ids = append(ids, n.Core.Reconciler().ClusterIDs()[:8]...)
			}
			c.merge(n, nonMemberAddr.Addr(), netip.AddrPort{}, c.statesOf(n), ids, true)
		}
		c.OnTrace = func(n *Node, e swim.TraceEvent) {
			if e.Kind == swim.TraceSuspect {
				t.Errorf("known id %v: %s suspects the other member", known, n.Name)
			}
		}
		c.Run(5 * time.Minute)
		c.OnTrace = nil
		c.Net.Partition(1, 0)
		c.Run(5 * time.Minute)
		c.Net.Heal()
		c.Run(5 * time.Minute)
		c.must(t)
		if d := c.disagreement(c.Nodes); d != "" {
			t.Errorf("known id %v: five minutes after the partition: %s", known, d)
		}
	}
}

// A member stops without Leave. A member of another cluster gets its name and its address at once, and answers
// its pings. The first push/pull with it makes the member suspect.
func TestNamesakeInAnotherClusterKeepsNobodyListed(t *testing.T) {
	for seed := range testkit.Sample[uint64](t, 20, 2) {
		c := New(Options{Nodes: 16, Clusters: 2, Seed: seed, Link: LocalLink})
		c.StartAll()
		c.Run(time.Minute)
		lost, namesake := c.Nodes[2], c.Nodes[3]
		c.leave(namesake)
		c.Run(time.Minute)
		c.shutDown(lost)
		c.recycle(namesake)
		c.restart(namesake, false)
		left := c.countLeaves()
		c.RunUntil(5*time.Minute, time.Second, func() bool { return c.Nodes[0].Core.Member(lost.Name).State != swim.Alive })
		began := c.Net.Now()
		c.RunUntil(5*time.Minute, time.Second, func() bool { return left[lost.Name] == 7 })
		if took := c.Net.Now() - began; took > 35*time.Second {
			t.Errorf("seed %d: %d of 7 members know after %v", seed, left[lost.Name], took)
		}
		c.must(t)
	}
}

// countLeaves counts how often each member is reported as gone.
func (c *Cluster) countLeaves() map[string]int {
	left := map[string]int{}
	c.OnNotice = func(_ *Node, x swim.Notice) {
		if x.Kind == swim.NoticeLeave {
			left[x.Node.Name]++
		}
	}
	return left
}
