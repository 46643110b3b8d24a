//go:build !race

package sim

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests cover "Gossip and push/pull" in docs/protocol.md.

var churnFlag = flag.String("sim.churn", "", "`members,changes a second,bytes of metadata,percent lost,seconds before,seconds measured` for TestChurnOnDemand")

// steadyChurn is a cluster in which random members change their metadata at a steady rate.
type steadyChurn struct {
	members, rate, meta int
	loss                float64
	settle, lasts       time.Duration // before and during the measurement
	params              func(*swim.Params)
}

// churnResult describes the changes after steadyChurn.settle.
type churnResult struct {
	half, most, all time.Duration // until half, 99 % and all of the members know a change; medians
	changes, missed int           // missed changes have not reached all members a second after the churn
	bytes, packets  float64       // per node and second, without streams
}

func (r churnResult) String() string {
	return fmt.Sprintf("half / 99 %% / all know after %.3f / %.3f / %.3f s; %d of %d changes missed somebody; %.1f KB and %.0f packets per node and second",
		r.half.Seconds(), r.most.Seconds(), r.all.Seconds(), r.missed, r.changes, r.bytes/1000, r.packets)
}

// sent returns the packets of all nodes together.
func (c *Cluster) sent() (sum simnet.Load) {
	for i := range c.Nodes {
		sum.Packets += c.Net.Load(i).Packets
	}
	sum.Bytes = uint64(c.framed)
	return sum
}

// changeSteadily lets nodes, chosen at random, change their metadata until the time is over. It calls changed before each change.
func (c *Cluster) changeSteadily(nodes []*Node, rate, meta int, lasts time.Duration, changed func(*Node)) {
	for range int(lasts.Seconds() * float64(rate)) {
		c.After(time.Duration(c.rng.Int64N(int64(lasts))), func() {
			n := nodes[c.rng.IntN(len(nodes))]
			changed(n)
			c.updateMeta(n, meta)
		})
	}
}

func (l steadyChurn) run() (r churnResult) {
	const never = time.Hour
	type change struct {
		began           time.Duration
		incarnation     uint32
		knows           []bool
		known           int
		half, most, all time.Duration
	}
	link := fixedLink
	link.Loss = l.loss
	c := warmCluster(l.members, 1, link, l.params)
	var changes []*change
	byName, from := map[string][]*change{}, c.Net.Now()+l.settle
	c.OnNotice = func(n *Node, x swim.Notice) {
		for _, ch := range byName[x.Node.Name] {
			if ch.knows[n.i] || n.Core.Member(x.Node.Name).Incarnation < ch.incarnation {
				continue
			}
			ch.knows[n.i] = true
			ch.known++
			switch ch.known {
			case l.members:
				ch.all = c.Net.Now() - ch.began
			case l.members * 99 / 100:
				ch.most = c.Net.Now() - ch.began
			case l.members / 2:
				ch.half = c.Net.Now() - ch.began
			}
		}
	}
	c.changeSteadily(c.Nodes, l.rate, l.meta, l.settle+l.lasts, func(n *Node) {
		if c.Net.Now() >= from {
			ch := &change{c.Net.Now(), n.Core.Incarnation() + 1, make([]bool, l.members), 0, never, never, never}
			changes, byName[n.Name] = append(changes, ch), append(byName[n.Name], ch)
		}
	})
	c.Run(l.settle)
	before := c.sent()
	c.Run(l.lasts)
	after, nodeSeconds := c.sent(), float64(l.members)*l.lasts.Seconds()
	r.bytes, r.packets = float64(after.Bytes-before.Bytes)/nodeSeconds, float64(after.Packets-before.Packets)/nodeSeconds
	c.Run(time.Second)
	var half, most, all []time.Duration
	for _, ch := range changes {
		half, most, all = append(half, ch.half), append(most, ch.most), append(all, ch.all)
		if ch.all == never {
			r.missed++
		}
	}
	r.changes, r.half, r.most, r.all = len(changes), durationQuantile(half, 0.5), durationQuantile(most, 0.5), durationQuantile(all, 0.5)
	return r
}

// With 20 bytes of metadata, a record is as long as one with a name of 16 bytes and 8 bytes of metadata.
func TestHundredChangesASecond(t *testing.T) {
	testkit.Long(t)
	for _, loss := range []float64{0, 0.05} {
		r := steadyChurn{members: fewOrFull(1001, 2000), rate: 100, meta: 20, loss: loss, settle: time.Second, lasts: time.Duration(fewOrFull(1, 20)) * time.Second}.run()
		t.Logf("%.0f %% lost: %v", 100*loss, r)
		slow := r.half > 100*time.Millisecond || r.most > 200*time.Millisecond || r.all > 300*time.Millisecond
		if slow {
			t.Errorf("loss %v: half, 99 %% and all know a change after %v, %v and %v; want at most 100ms, 200ms and 300ms", loss, r.half, r.most, r.all)
		}
		if float64(r.missed) > loss*float64(r.changes) {
			t.Errorf("loss %v: %d of %d changes missed a member, want no larger share than the loss", loss, r.missed, r.changes)
		}
		if r.bytes > 24_000 || r.packets > 105 {
			t.Errorf("loss %v: %.0f bytes and %.1f packets per node and second, want at most 24,000 and 105", loss, r.bytes, r.packets)
		}
	}
}

// Up to 200 members, the rules for high churn cost few packets and no time. The pacer alone needs
// these times, with 17.5 packets and 23 KB a second.
func TestHighChurnAddsNoPackets(t *testing.T) {
	testkit.Long(t)
	for _, tt := range []struct {
		members, rate int
		all           time.Duration
	}{{64, 100, 650 * time.Millisecond}, {200, 22, 610 * time.Millisecond}} {
		r := steadyChurn{members: tt.members, rate: tt.rate, meta: 8, settle: 30 * time.Second, lasts: 10 * time.Second}.run()
		if r.all > tt.all {
			t.Errorf("%d members, %d changes a second: all know a change after %v, want at most %v", tt.members, tt.rate, r.all, tt.all)
		}
		if r.missed > 0 {
			t.Errorf("%d members, %d changes a second: %d changes missed a member, want 0", tt.members, tt.rate, r.missed)
		}
		if r.packets > 20.5 || r.bytes > 16_000 {
			t.Errorf("%d members, %d changes a second: %.1f packets and %.0f bytes per node and second, want at most 20.5 and 16,000", tt.members, tt.rate, r.packets, r.bytes)
		}
	}
}

// Each member receives large metadata about once, also if offers, requests and answers are lost.
func TestLargeMetadataInHighChurn(t *testing.T) {
	testkit.Long(t)
	r := steadyChurn{members: 200, rate: 10, meta: 500, loss: 0.05, settle: 10 * time.Second, lasts: 5 * time.Second}.run()
	if r.all > time.Second {
		t.Errorf("all know a change after %v, want at most 1s", r.all)
	}
	if r.missed > r.changes/10 {
		t.Errorf("%d of %d changes missed a member, want at most a tenth", r.missed, r.changes)
	}
	if r.bytes > 1.5*10*500 {
		t.Errorf("%.0f bytes per node and second, want at most 7,500", r.bytes)
	}
}

// An update that is still on its way when its process dies is no sign of life.
func TestCrashJustAfterAnUpdate(t *testing.T) {
	testkit.Long(t)
	for _, rate := range []int{0, 10, 100} {
		c, gone := warmCluster(64, 1, fixedLink, nil), map[*Node]bool{}
		c.changeSteadily(c.Nodes[8:], rate, 100, 20*time.Second, func(*Node) {})
		c.Run(8 * time.Second)
		for i, n := range c.Nodes[:8] {
			after := []time.Duration{8, 30, 100, 300}[i%4] * time.Millisecond
			c.updateMeta(n, 100)
			c.Run(after)
			c.kill(n)
			gone[n] = true
			c.Run(time.Second)
			if know, of := c.knowGone(gone, n); know < of {
				t.Errorf("%d changes a second, killed %v after an update: %d of %d members know after a second", rate, after, know, of)
			}
		}
	}
}

// Updates that take many packets miss nobody, although each is sent only six times above 1,000 members.
func TestBurstInHighChurn(t *testing.T) {
	testkit.Long(t)
	c := warmCluster(1001, 1, fixedLink, nil)
	c.changeSteadily(c.Nodes, 10, 8, 2*time.Second, func(*Node) {})
	c.Run(2 * time.Second)
	for _, n := range c.Nodes[:100] {
		c.updateMeta(n, 20)
	}
	c.Run(300 * time.Millisecond)
	if missed := c.missedUpdates(); missed > 0 || c.messages[wire.TypeShortAlive] == 0 {
		t.Errorf("%d updates were missed; %d short records", missed, c.messages[wire.TypeShortAlive])
	}
}

// missedUpdates returns how often a live node does not know the present incarnation of another live node.
func (c *Cluster) missedUpdates() (missed int) {
	live := c.live()
	for _, n := range live {
		for _, other := range live {
			if m := n.Core.Member(other.Name); m.Gone() || m.Incarnation != other.Core.Incarnation() {
				missed++
			}
		}
	}
	return missed
}

// All rules of the simulator hold while members crash and leave under more churn than gossip can
// carry.
func TestFaultsInHighChurn(t *testing.T) {
	testkit.Long(t)
	t.Run("sent", func(t *testing.T) { testFaultsInHighChurn(t, 100) })
	t.Run("offered", func(t *testing.T) { testFaultsInHighChurn(t, 150) })
}

func testFaultsInHighChurn(t *testing.T, meta int) {
	c := New(Options{Nodes: 40, Seed: 1, Link: LocalLink, Warm: true, Check: true, Params: func(p *swim.Params) { p.UserGossip = true }})
	c.changeSteadily(c.Nodes[2:], 100, meta, 6*time.Second, func(*Node) {})
	c.Run(4 * time.Second)
	c.updateMeta(c.Nodes[0], 100)
	c.Run(10 * time.Millisecond)
	c.kill(c.Nodes[0])
	c.leave(c.Nodes[1])
	c.Run(time.Second)
	if know, of := c.knowGone(nil, c.Nodes[0]); know < of {
		t.Errorf("%d of %d members know of the crash after a second", know, of)
	}
	c.restart(c.Nodes[0], false)
	c.Run(time.Minute)
	if c.Err() != nil || c.messages[wire.TypeShortAlive] == 0 {
		t.Fatalf("%d short records, %v", c.messages[wire.TypeShortAlive], c.Err())
	}
	if missed := c.missedUpdates(); missed > 0 {
		t.Errorf("%d updates are missing after a minute", missed)
	}
}

func TestChurnOnDemand(t *testing.T) {
	if *churnFlag == "" {
		t.Skip("needs -sim.churn")
	}
	var l steadyChurn
	var settle, seconds int
	if _, err := fmt.Sscanf(*churnFlag, "%d,%d,%d,%g,%d,%d", &l.members, &l.rate, &l.meta, &l.loss, &settle, &seconds); err != nil {
		t.Fatal(err)
	}
	l.loss, l.settle, l.lasts = l.loss/100, time.Duration(settle)*time.Second, time.Duration(seconds)*time.Second
	t.Log(l.run())
}

// No size is a threshold: a cluster that grows by one member behaves as before.
func TestHighChurnHasNoCliff(t *testing.T) {
	testkit.Long(t)
	untilAllKnow := func(members int) time.Duration {
		r := steadyChurn{members: members, rate: 100, meta: 8, settle: time.Duration(fewOrFull(1, 15)) * time.Second, lasts: time.Second}.run()
		if r.all > 300*time.Millisecond || r.missed > 0 {
			t.Errorf("%d members: %v", members, r)
		}
		t.Logf("%d members: %v", members, r)
		return r.all
	}
	untilAllKnow(500)
	if below, above := untilAllKnow(1000), untilAllKnow(1001); (below - above).Abs() > above/10 {
		t.Errorf("all know after %v among 1,000 members, and after %v among 1,001", below, above)
	}
}
