package detect

import (
	"bytes"
	"flag"
	"fmt"
	"math"
	"os"
	"testing"
	"time"

	ours "github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/test/internal/target"
)

var picture = flag.String("picture", "", "file to which TestByCause writes its result for 128 members, as SVG")

// cause is a way in which members fail.
type cause struct {
	name     string
	share    float64       // of the members; one at least
	ends     bool          // the others see the streams of the process end
	hostGone bool          // after the failure nothing answers at its address
	target   time.Duration // until all know, for this library
}

var causes = []cause{
	{name: "a process is killed", ends: true, target: 200 * time.Millisecond},
	{name: "a host shuts down", ends: true, hostGone: true, target: 2200 * time.Millisecond},
	{name: "a host loses power", hostGone: true, target: 11 * time.Second},
	{name: "a fifth of all are killed", share: 0.2, ends: true, target: 300 * time.Millisecond},
}

// fail lets members fail, waits until all others know, and adds the result to r.
func (c *cluster) fail(why cause, victims []*node, r *outcome) {
	c.countDeaths(r)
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
	r.took = append(r.took, c.untilAgreed(start, 3*time.Minute))
	time.Sleep(time.Until(start.Add(crashWindow)))
	r.loads = append(r.loads, load())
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

// byCause returns an outcome for each of the causes. A large cluster suffers all causes in turn,
// because it takes long to start, and the loss of three members hardly changes it.
func byCause(t *testing.T, sys *system, n int) []outcome {
	perCluster := 1
	if n >= 100 {
		perCluster = len(causes)
	}
	all := make([]outcome, len(causes))
	for seed := range uint64(runs(2, 5)) {
		for first := 0; first < len(causes); first += perCluster {
			run(t, options{sys: sys, nodes: n, seed: seed}, func(c *cluster) {
				c.startAll()
				order := c.rng.Perm(n)
				for i := first; i < first+perCluster; i++ {
					var victims []*node
					for range max(1, int(math.Round(causes[i].share*float64(n)))) {
						victims, order = append(victims, c.nodes[order[0]]), order[1:]
					}
					c.fail(causes[i], victims, &all[i])
				}
			})
		}
	}
	return all
}

// TestByCause measures how soon all members know of each kind of failure.
func TestByCause(t *testing.T) {
	sideBySide(t)
	for _, n := range []int{8, sized(16, 128)} {
		us, them := byCause(t, wired, n), byCause(t, incumbent, n)
		for i, why := range causes {
			row(t, fmt.Sprintf("%s: all of %d members know", why.name, n), us[i].took, them[i].took)
			what := fmt.Sprintf("%s among %d", why.name, n)
			target.AtMost(t, what+", worst run", why.target, us[i].took.most())
			target.AtMost(t, what+", false positives", 0, us[i].deaths)
			target.AtMost(t, what+", packets", mostPackets*them[i].loads.mean().packets, us[i].loads.mean().packets)
		}
		if *picture != "" && n == 128 {
			if err := os.WriteFile(*picture, bars(us, them), 0o644); err != nil {
				t.Error(err)
			}
		}
	}
}

// bars draws the medians.
func bars(us, them []outcome) []byte {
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
		for k, s := range []outcome{us[i], them[i]} {
			median := s.took.median()
			bar(left, y+20*k, median.Seconds()*perSecond, colors[k], secs(median))
		}
	}
	b.WriteString("</svg>\n")
	return b.Bytes()
}
