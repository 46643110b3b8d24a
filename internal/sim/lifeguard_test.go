package sim

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// The experiments of the Lifeguard paper (section V): 128 members, of which C at a time
// are anomalous. An anomalous member blocks before each send and after each receive; its
// timers run.
//
//	threshold   one anomaly that does not end: how fast is it found?
//	interval    anomalies of length D, with pauses of length I, for two minutes: how
//	            many healthy members are declared dead?
//
// "make lifeguard" prints the tables. GRID=half has six cells and takes a tenth of the
// time.
var lifeguardFlag = flag.String("sim.lifeguard", "", "small, half or full: print the tables of the Lifeguard experiments")

// variant is a row of the tables.
type variant struct {
	name        string
	off         []string // mechanisms
	alpha, beta int      // SuspicionMult, SuspicionMaxTimeoutMult
}

var variants = []variant{
	{"SWIM", plainSWIM(), 5, 6},
	{"LHA-Probe", plainSWIM("awareness"), 5, 6},
	{"LHA-Suspicion", plainSWIM("confirmations"), 5, 6},
	{"Buddy System", plainSWIM("buddy"), 5, 6},
	{"Lifeguard", plainSWIM("awareness", "confirmations", "buddy"), 5, 6},
	{"ours, α=5", nil, 5, 6},
	{"ours, default", nil, swim.LAN().SuspicionMult, swim.LAN().SuspicionMaxMult},
}

func (v variant) configure(p *swim.Params) {
	p.SuspicionMult, p.SuspicionMaxMult = v.alpha, v.beta
	*p = p.Without(v.off...)
}

// grid is the sizes of the experiments, with the letters of the paper.
type grid struct {
	nodes  int
	c      []int
	d, i   []time.Duration
	lasts  time.Duration
	seeds  uint64
	deaths int // crashes measured in the threshold experiment
}

var (
	fullGrid = grid{
		nodes: 128, c: []int{1, 4, 8, 16, 32},
		d:     []time.Duration{8192 * time.Millisecond, 16384 * time.Millisecond, 32768 * time.Millisecond},
		i:     []time.Duration{64 * time.Millisecond, 1024 * time.Millisecond, 4096 * time.Millisecond},
		lasts: 2 * time.Minute, seeds: 1, deaths: 300,
	}
	halfGrid = grid{
		nodes: 128, c: []int{4, 16, 32}, d: []time.Duration{16384 * time.Millisecond},
		i:     []time.Duration{64 * time.Millisecond, 4096 * time.Millisecond},
		lasts: 2 * time.Minute, seeds: 1, deaths: 100,
	}
	// The limits of the test need the paper's 128 members. Among 32, LHA-Suspicion alone leaves a
	// sixth of SWIM's false positives on average, and that varies tenfold with the seed.
	smallGrid = grid{
		nodes: 128, c: []int{8, 32}, d: []time.Duration{16384 * time.Millisecond}, i: []time.Duration{64 * time.Millisecond},
		lasts: time.Minute, seeds: 1, deaths: 25,
	}
)

// tally is the result of an interval experiment.
type tally struct {
	positives, healthy int // announced deaths of healthy members; those of them at healthy members
	packets, bytes     float64
	memberSeconds      float64
}

func (f *tally) add(o tally) {
	f.positives += o.positives
	f.healthy += o.healthy
	f.packets += o.packets
	f.bytes += o.bytes
	f.memberSeconds += o.memberSeconds
}

// blockedThreads is how many packets an anomalous member sends when it runs again. Each
// thread that sends has blocked with one packet: the prober, the gossip, and two that
// answer packets. The simulated core sends further packets meanwhile, which are lost.
const blockedThreads = 4

// settled is how long a cluster runs before an experiment (section V-A).
const settled = 15 * time.Second

// interval runs one cell of the grid. In each round a fifth of all idle connections is reset too.
func (v variant) interval(nodes, anomalous int, d, i, lasts time.Duration, seed uint64) (f tally, err error) {
	c := New(Options{Nodes: nodes, Seed: seed, Link: LocalLink, Warm: true, Params: v.configure})
	c.Net.SetBuffers(4096, blockedThreads)
	c.Run(settled)
	sick := map[string]bool{}
	for _, k := range c.rng.Perm(nodes)[:anomalous] {
		sick[c.Nodes[k].Name] = true
	}
	c.OnNotice = func(n *Node, x swim.Notice) {
		if x.Kind == swim.NoticeLeave && !sick[x.Node.Name] {
			f.positives++
			if !sick[n.Name] {
				f.healthy++
			}
		}
	}
	start := c.load()
	for end := c.Net.Now() + lasts; c.Net.Now() < end && c.err == nil; {
		for _, n := range c.Nodes {
			if sick[n.Name] {
				c.Net.Pause(n.i, false)
			}
		}
		c.resetAllIdleConns(0.2)
		c.Run(d)
		for _, n := range c.Nodes {
			c.Net.Resume(n.i)
		}
		c.Run(i)
	}
	sent := c.load()
	f.packets, f.bytes = sent.packets-start.packets, sent.bytes-start.bytes
	f.memberSeconds = float64(nodes) * (c.Net.Now() - settled).Seconds()
	return f, c.err
}

// load returns the packets and bytes that all nodes have sent.
func (c *Cluster) load() (f tally) {
	for _, n := range c.Nodes {
		l := c.Net.Load(n.i)
		f.packets += float64(l.Packets)
		f.bytes += float64(l.Bytes)
	}
	return f
}

// threshold returns how many seconds an anomaly lasts until the first healthy member
// finds it, and until all have found it.
func (v variant) threshold(nodes int, seed uint64) (first, full float64, err error) {
	c := New(Options{Nodes: nodes, Seed: seed, Link: LocalLink, Warm: true, Params: v.configure})
	c.Run(2*time.Second + time.Duration(c.rng.Int64N(int64(time.Second))))
	sick := c.Nodes[c.rng.IntN(nodes)]
	c.Net.Pause(sick.i, false)
	start, told := c.Net.Now(), 0
	c.OnNotice = func(n *Node, x swim.Notice) {
		if x.Kind != swim.NoticeLeave || x.Node.Name != sick.Name || n == sick {
			return
		}
		told++
		if told == 1 {
			first = (c.Net.Now() - start).Seconds()
		}
		full = (c.Net.Now() - start).Seconds()
	}
	if !c.RunUntil(2*time.Minute, time.Second, func() bool { return told == nodes-1 }) && c.err == nil {
		return 0, 0, fmt.Errorf("seed %d: %d of %d found it", seed, told, nodes-1)
	}
	return first, full, c.err
}

// outcome is the results of a variant.
type outcome struct {
	variant
	total       tally
	byC         map[int]int
	first, full []float64
}

// run runs the experiments of one variant, on all CPUs.
func (g grid) run(t *testing.T, v variant) outcome {
	out := outcome{variant: v, byC: map[int]int{}}
	var mu sync.Mutex
	var wg sync.WaitGroup
	slots := make(chan struct{}, runtime.GOMAXPROCS(0))
	work := func(f func() error) {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			if err := f(); err != nil {
				t.Error(err)
			}
		})
	}
	for seed := range g.seeds {
		for _, c := range g.c {
			for _, d := range g.d {
				for _, i := range g.i {
					work(func() error {
						f, err := v.interval(g.nodes, c, d, i, g.lasts, seed)
						mu.Lock()
						defer mu.Unlock()
						out.total.add(f)
						out.byC[c] += f.positives
						return err
					})
				}
			}
		}
	}
	for seed := range uint64(g.deaths) {
		work(func() error {
			first, full, err := v.threshold(g.nodes, seed)
			mu.Lock()
			defer mu.Unlock()
			out.first, out.full = append(out.first, first), append(out.full, full)
			return err
		})
	}
	wg.Wait()
	return out
}

// table returns the tables of the paper, in percent of the first row.
func (g grid) table(rows []outcome) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d members, C in %v, D in %v, I in %v, %v each, %d seed(s); %d crashes\n\n", g.nodes, g.c, g.d, g.i, g.lasts, g.seeds, g.deaths)
	fmt.Fprintf(&b, "%-14s %8s %8s %8s %8s %9s %9s  FP at C=%v\n", "", "FP", "FP-", "FP %", "FP- %", "msg/s", "bytes/s", g.c)
	base := rows[0].total
	for _, r := range rows {
		var byC []string
		for _, c := range g.c {
			byC = append(byC, fmt.Sprint(r.byC[c]))
		}
		f := r.total
		fmt.Fprintf(&b, "%-14s %8d %8d %8.2f %8.2f %9.2f %9.1f  %s\n", r.name, f.positives, f.healthy,
			100*float64(f.positives)/float64(base.positives), 100*float64(f.healthy)/float64(base.healthy),
			f.packets/f.memberSeconds, f.bytes/f.memberSeconds, strings.Join(byC, " / "))
	}
	fmt.Fprintf(&b, "\n%-14s %26s   %26s\n%-14s %8s %8s %8s   %8s %8s %8s\n", "seconds", "first detection", "full dissemination", "", "median", "99 %", "99.9 %", "median", "99 %", "99.9 %")
	for _, r := range rows {
		fmt.Fprintf(&b, "%-14s %8.2f %8.2f %8.2f   %8.2f %8.2f %8.2f\n", r.name,
			quantile(r.first, 0.5), quantile(r.first, 0.99), quantile(r.first, 0.999),
			quantile(r.full, 0.5), quantile(r.full, 0.99), quantile(r.full, 0.999))
	}
	return b.String()
}

// TestLifeguardExperiments: Lifeguard, section V, tables IV and following. An ordinary
// test run has the small grid.
func TestLifeguardExperiments(t *testing.T) {
	testkit.Long(t)
	grid := smallGrid
	switch *lifeguardFlag {
	case "half":
		grid = halfGrid
	case "full":
		grid = fullGrid
	}
	var rows []outcome
	byName := map[string]outcome{}
	for _, v := range variants {
		r := grid.run(t, v)
		rows = append(rows, r)
		byName[v.name] = r
		if *lifeguardFlag != "" {
			fmt.Printf("%s done\n", v.name)
		}
	}
	table := grid.table(rows)
	if *lifeguardFlag != "" {
		fmt.Println(table)
	}
	t.Log("\n" + table)

	swim, probe, suspicion := byName["SWIM"].total, byName["LHA-Probe"].total, byName["LHA-Suspicion"].total
	all, ours := byName["Lifeguard"].total, byName["ours, default"].total
	if swim.positives < 20 {
		t.Fatalf("SWIM alone has only %d false positives: this grid shows nothing", swim.positives)
	}
	if probe.positives > swim.positives {
		t.Errorf("LHA-Probe: %d false positives, SWIM %d", probe.positives, swim.positives)
	}
	if suspicion.positives > swim.positives/10 {
		t.Errorf("LHA-Suspicion: %d false positives, want a tenth of SWIM's %d at most", suspicion.positives, swim.positives)
	}
	if all.positives > swim.positives/20 {
		t.Errorf("Lifeguard: %d false positives, want a twentieth of SWIM's %d at most", all.positives, swim.positives)
	}
	if ours.positives > all.positives || ours.healthy > 0 {
		t.Errorf("ours: %d false positives, %d at healthy members; Lifeguard %d and %d", ours.positives, ours.healthy, all.positives, all.healthy)
	}
	if got, want := quantile(byName["ours, default"].first, 0.5), quantile(byName["SWIM"].first, 0.5); got > want {
		t.Errorf("ours detects after %.2f s, SWIM after %.2f s (medians)", got, want)
	}
}

// resetAllIdleConns resets about this share of all idle connections. Each idle connection has two
// nodes.
func (c *Cluster) resetAllIdleConns(share float64) {
	for _, n := range c.Nodes {
		c.resetIdleConns(n, share/2)
	}
}
