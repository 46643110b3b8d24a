package detect

import (
	"bytes"
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"testing"
	"time"

	ours "github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

var (
	sizes   = flag.String("members", "", "cluster sizes for TestByCause, TestScale and TestUpdate, comma-separated")
	picture = flag.String("picture", "", "file to which TestByCause writes its result for 128 members, as SVG")
)

// wired has the wires that are the default on sockets. On other transports they must be set.
var wired = &system{"ours", createOurs(func(c *ours.Config) { c.Wires = 2 })}

// cause is a way in which members fail.
type cause struct {
	name     string
	share    float64       // of the members; one at least
	ends     bool          // the others see the streams of the process end
	hostGone bool          // after that, nothing answers at its address
	target   time.Duration // until all know, for ours
}

var causes = []cause{
	{name: "a process is killed", ends: true, target: 200 * time.Millisecond},
	{name: "a host shuts down", ends: true, hostGone: true, target: 2200 * time.Millisecond},
	{name: "a host loses power", hostGone: true, target: 11 * time.Second},
	{name: "a fifth of all are killed", share: 0.2, ends: true, target: 300 * time.Millisecond},
}

// fail lets members fail, and waits until all others know.
func (c *cluster) fail(why cause, victims []*node) (r crashed) {
	c.watch(func(e event) {
		if !e.join && e.about.up {
			r.false++
		}
	})
	load, start := c.load(len(c.nodes)), time.Now()
	for _, n := range victims {
		if why.ends {
			n.link.Shutdown()
		}
		c.crash(n)
	}
	time.Sleep(2 * latency)
	for _, n := range victims {
		if why.hostGone {
			c.network.Cut(memberlisttest.Any, n.name)
		}
	}
	if c.sys == wired {
		time.Sleep(time.Until(start.Add(why.target)))
		c.logWhoIsLate(victims)
	}
	r.took, r.ok = c.untilAgreed(start, 3*time.Minute)
	time.Sleep(time.Until(start.Add(crashWindow)))
	r.load = load()
	return r
}

// logWhoIsLate logs the evidence of one member that still lists a victim. Goroutines do not
// run in the same order twice, so the seed does not repeat a missed target.
func (c *cluster) logWhoIsLate(victims []*node) {
	for _, n := range c.nodes {
		for _, victim := range victims {
			c.mu.Lock()
			late := n.up && n.sees[victim]
			c.mu.Unlock()
			if late {
				why, _ := n.m.(*ours.Memberlist).Explain(victim.name)
				c.t.Logf("seed %d:%s\n%s says: %v", c.seed, c.disagreement(), n.name, why)
				return
			}
		}
	}
}

// suffer lets members of a new cluster fail, for one cause after the other.
func suffer(t *testing.T, sys *system, n int, seed uint64, inTurn []cause) (results []crashed) {
	run(t, options{sys: sys, nodes: n, seed: seed}, func(c *cluster) {
		c.startAll()
		order := c.rng.Perm(n)
		for _, why := range inTurn {
			var victims []*node
			for range max(1, int(math.Round(why.share*float64(n)))) {
				victims, order = append(victims, c.nodes[order[0]]), order[1:]
			}
			results = append(results, c.fail(why, victims))
		}
	})
	return results
}

// summary is how a system fares with one cause.
type summary struct {
	took  []time.Duration
	false int
	loads []load
}

// summaries returns a summary for each of the causes. A large cluster takes long to start and
// hardly misses three members, so it suffers all causes in turn.
func summaries(t *testing.T, sys *system, n int) []summary {
	perCluster := 1
	if n >= 100 {
		perCluster = len(causes)
	}
	all := make([]summary, len(causes))
	for seed := range uint64(pick(2, 10)) {
		var results []crashed
		for inTurn := range slices.Chunk(causes, perCluster) {
			results = append(results, suffer(t, sys, n, seed, inTurn)...)
		}
		for i, r := range results {
			all[i] = summary{append(all[i].took, r.took), all[i].false + r.false, append(all[i].loads, r.load)}
		}
	}
	return all
}

// TestByCause makes the first table of docs/detection.md, and its picture.
func TestByCause(t *testing.T) {
	tb := newTable(t, "cause", "members", "ours: median / most", "false deaths", "incumbent: median / most", "false deaths", "packets, to the incumbent's")
	times := func(s summary) string { return secs(quantile(s.took, 0.5)) + " / " + secs(quantile(s.took, 1)) }
	for _, n := range numbers(t, *sizes, 8, sized(16, 128)) {
		us, them := summaries(t, wired, n), make([]summary, len(causes))
		if *only != "ours" {
			them = summaries(t, incumbent, n)
		}
		for i, why := range causes {
			packets, theirs := meanLoad(us[i].loads).packets, meanLoad(them[i].loads).packets
			tb.row(why.name, count(n), times(us[i]), count(us[i].false), times(them[i]), count(them[i].false), ratio(packets, theirs))
			if quantile(us[i].took, 1) > why.target || us[i].false > 0 || theirs > 0 && packets > mostPackets*theirs {
				t.Errorf("%s, %d members: the targets are %v, no false death, 1.5 times the packets", why.name, n, why.target)
			}
		}
		if *picture != "" && n == 128 {
			if err := os.WriteFile(*picture, bars(us, them), 0o644); err != nil {
				t.Error(err)
			}
		}
	}
	tb.print()
}

// bars draws the medians.
func bars(us, them []summary) []byte {
	const left, top, row, perSecond = 190, 76, 58, 28
	var b bytes.Buffer
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 %d" font-family="sans-serif" font-size="14" fill="#1f2937">
<rect width="100%%" height="100%%" fill="white"/>
<text x="16" y="26" font-size="16" font-weight="bold">Time until all of 128 members know, median</text>
`, top+row*len(causes))
	bar := func(x, y int, width float64, color, text string) {
		fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%.1f" height="18" fill="%s"/><text x="%.1f" y="%d">%s</text>`+"\n", x, y, width, color, float64(x)+width+6, y+14, text)
	}
	colors := []string{"#2563eb", "#9ca3af"}
	bar(left, 40, 18, colors[0], "this library")
	bar(left+130, 40, 18, colors[1], "hashicorp/memberlist v0.7.0")
	for i, why := range causes {
		y := top + i*row
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end">%s</text>`+"\n", left-10, y+24, why.name)
		for k, s := range []summary{us[i], them[i]} {
			median := quantile(s.took, 0.5)
			bar(left, y+20*k, median.Seconds()*perSecond, colors[k], secs(median))
		}
	}
	b.WriteString("</svg>\n")
	return b.Bytes()
}
