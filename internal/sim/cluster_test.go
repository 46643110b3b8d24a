package sim

import (
	"flag"
	"net/netip"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

var speedFlag = flag.Bool("sim.speed", false, "measure the simulator with 1,000 nodes for ten minutes too")

// must ends the test if a rule has been violated.
func (c *Cluster) must(t *testing.T) {
	t.Helper()
	if c.err != nil {
		t.Fatalf("seed %d: %v", c.options.Seed, c.err)
	}
}

func TestSimJoin(t *testing.T) {
	for seed := range testkit.Sample[uint64](t, 5, 1) {
		c := New(Options{Nodes: 20, Seed: seed, Link: LocalLink, Check: true})
		c.StartAll()
		agreed := c.RunUntil(10*time.Second, 100*time.Millisecond, func() bool {
			live := c.live()
			return len(live) == 20 && c.disagreement(live) == ""
		})
		c.must(t)
		if !agreed {
			t.Errorf("seed %d: after ten seconds %s", seed, c.Disagreement())
		}
		c.Run(time.Minute)
		c.must(t)
		if d := c.Disagreement(); d != "" {
			t.Errorf("seed %d: without any fault, %s", seed, d)
		}
	}
}

// TestSimSpeed measures the simulator. 128 nodes for two minutes may take one second, and with
// -sim.speed 1,000 nodes for ten minutes may take one minute. CPU time counts, because the machine
// may be busy. The race detector may take ten times as long.
func TestSimSpeed(t *testing.T) {
	type size struct {
		nodes       int
		lasts, must time.Duration
	}
	sizes := []size{{128, 2 * time.Minute, time.Second}}
	if *speedFlag {
		// The heap is mostly a million table entries, which a collection cannot free. With fewer collections the test
		// needs a gigabyte more, and is faster by a sixth.
		defer debug.SetGCPercent(debug.SetGCPercent(400))
		sizes = append(sizes, size{1000, 10 * time.Minute, time.Minute})
	}
	for _, tt := range sizes {
		runtime.GC() // of the garbage of other tests
		start, startCPU := time.Now(), testkit.CPUTime()
		c := New(Options{Nodes: tt.nodes, Seed: 1, Link: LocalLink})
		c.StartAll()
		c.Run(tt.lasts)
		c.must(t)
		took, cpu := time.Since(start), testkit.CPUTime()-startCPU
		events := c.Net.Stats().Events
		var messages int
		for _, n := range c.messages {
			messages += n
		}
		t.Logf("%d nodes for %v: %.2f s of CPU time, %.2f s by the clock; %d events (%.0f/s), %d messages (%.0f/s)",
			tt.nodes, tt.lasts, cpu.Seconds(), took.Seconds(), events, float64(events)/cpu.Seconds(), messages, float64(messages)/cpu.Seconds())
		if d := c.Disagreement(); d != "" {
			t.Errorf("the members disagree at the end: %s", d)
		}
		if !*speedFlag || runtime.GOOS == "windows" {
			continue // other load doubles the CPU time, and on Windows that is the wall time
		}
		if limit := tt.must; cpu > limit && !testkit.RaceEnabled || cpu > 10*limit {
			t.Errorf("%d nodes for %v took %v of CPU time, want %v at most", tt.nodes, tt.lasts, cpu, limit)
		}
	}
}

// TestSimCheckerNotices shows that the simulator notices a violation of each rule.
// TestCheckNotices does so for the rules about the inside of one core.
func TestSimCheckerNotices(t *testing.T) {
	record := func(n *Node) *swim.Record { return n.Core.Member("n1").Record }
	suspect := wire.Suspect{Node: []byte("n1"), Incarnation: 1, From: []byte("n2")}
	for _, tt := range []struct {
		name string
		do   func(c *Cluster, n *Node)
		want string
	}{
		{"the core is broken", func(c *Cluster, n *Node) { record(n).Meta = make([]byte, swim.MaxMeta+1) }, "metadata of 513"},
		{"incarnation falls", func(c *Cluster, n *Node) { n.views[1].incarnation++ }, "fell from"},
		{"moves away from where it is", func(c *Cluster, n *Node) {
			n.views[1].addr, c.Nodes[1].port = netip.MustParseAddrPort("10.0.0.1:1"), 1
		}, "moved from 10.0.0.1:1, where it is"},
		{"join twice", func(c *Cluster, n *Node) { c.noticed(n, swim.Notice{Kind: swim.NoticeJoin, Node: record(n)}) }, "joined twice"},
		{"leave twice", func(c *Cluster, n *Node) {
			c.noticed(n, swim.Notice{Kind: swim.NoticeLeave, Node: record(n)})
			c.noticed(n, swim.Notice{Kind: swim.NoticeLeave, Node: record(n)})
		}, "left without having joined"},
		{"state without event", func(c *Cluster, n *Node) { n.joined[1] = false }, "last event"},
		{"change not shown", func(c *Cluster, n *Node) {
			n.roster.Publish(record(n), &swim.Record{Node: record(n).Node}, c.positions.IntN)
		}, "is not what is listed"},
		{"listed and not known", func(c *Cluster, n *Node) { n.roster.Nodes = append(n.roster.Nodes, n.Core.Self()) }, "listed records are current"},
		{"sent too often", func(c *Cluster, n *Node) {
			n.Core.Handle(c.now(n), &swim.Message{Type: wire.TypeSuspect, Suspect: suspect})
			for range 20 {
				c.sendDatagram(n, &swim.Datagram{}, [][]byte{{byte(wire.TypeUser)}, suspect.Append(nil)})
			}
		}, "time of"},
		{"another cluster", func(c *Cluster, n *Node) { n.cluster = 1 }, "of another cluster"},
		{"a healthy member is reported dead", func(c *Cluster, n *Node) {
			c.Run(joinTime)
			c.checkDeath(new(Case), n, c.Nodes[1], record(n))
		}, "both are well"},
		{"packet too long", func(c *Cluster, n *Node) {
			c.sendDatagram(n, &swim.Datagram{}, [][]byte{make([]byte, 1000), make([]byte, 500)})
		}, "packet of"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := New(Options{Nodes: 3, Seed: 1, Link: LocalLink, Warm: true, Check: true})
			c.Run(time.Second)
			c.must(t)
			tt.do(c, c.Nodes[0])
			c.perform(c.Nodes[0])
			if c.err == nil || !strings.Contains(c.err.Error(), tt.want) {
				t.Errorf("got %v, want something about %q", c.err, tt.want)
			}
		})
	}
}

// TestSimCheckerNoticesWrongViews shows that Disagreement finds each kind of wrong view.
func TestSimCheckerNoticesWrongViews(t *testing.T) {
	for _, tt := range []struct {
		name string
		do   func(c *Cluster, n *Node)
		want string
	}{
		{"sees one that is gone", func(c *Cluster, n *Node) { c.crash(c.Nodes[1]) }, "sees n1 alive"},
		{"misses one", func(c *Cluster, n *Node) { c.leave(c.Nodes[1]); c.Run(time.Second); c.restart(c.Nodes[1], false) }, "sees 2 of 3"},
		{"suspects one", func(c *Cluster, n *Node) { c.accuse(n, c.Nodes[1], 1, "n2", false) }, "n0 suspects n1"},
		{"old metadata", func(c *Cluster, n *Node) { c.updateMeta(c.Nodes[1], 10) }, "at incarnation 1, which is at 2"},
		{"old address", func(c *Cluster, n *Node) { c.crash(c.Nodes[1]); c.restart(c.Nodes[1], true) }, "sees n1 alive"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := New(Options{Nodes: 3, Seed: 1, Link: LocalLink, Warm: true})
			c.Run(time.Second)
			if d := c.Disagreement(); d != "" {
				t.Fatalf("the members disagree before the fault: %s", d)
			}
			tt.do(c, c.Nodes[0])
			if d := c.Disagreement(); !strings.Contains(d, tt.want) {
				t.Errorf("got %q, want something about %q", d, tt.want)
			}
		})
	}
}

// TestSimSameSeedSameTrace compares two runs with many faults line by line.
func TestSimSameSeedSameTrace(t *testing.T) {
	run := func(seed uint64) ([]string, uint64) {
		sc := RandomCase(seed)
		sc.Nodes, sc.Faults = 8, nil
		rng := simnet.NewRand(seed, 3<<60)
		for range 40 {
			sc.Faults = append(sc.Faults, randomFault(rng, sc))
		}
		trace := &Trace{Keep: 1 << 20}
		if r := sc.Run(trace); r.Err != nil {
			t.Fatal(r.Err)
		}
		return trace.Lines(), trace.hash
	}
	lines, hash := run(3)
	again, hash2 := run(3)
	if hash != hash2 || !slices.Equal(lines, again) {
		t.Errorf("two runs of one seed differ: %d and %d lines, %x and %x", len(lines), len(again), hash, hash2)
	}
	if _, other := run(4); other == hash {
		t.Error("another seed gives the same trace")
	}
	if len(lines) < 1000 {
		t.Errorf("only %d lines", len(lines))
	}
}
