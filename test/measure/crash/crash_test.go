package crash

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/target"
)

var runs = flag.Int("runs", 0, "clusters for each figure of TestTable; 0 skips it")

const (
	targetMedian = 200 * time.Millisecond // for one process
	targetMost   = 300 * time.Millisecond // also for a fifth of all
)

// One member is killed, or a fifth of all. Each crash gets a new cluster, because wires declare
// only a quarter of the members dead within 10 s.
var crashes = []struct{ members, killed int }{{8, 1}, {8, 2}, {32, 1}, {32, 6}}

func (c *cluster) pick(n int) (picked []*agent) {
	for _, i := range rand.Perm(len(c.agents))[:n] {
		picked = append(picked, c.agents[i])
	}
	return picked
}

func TestKilledProcessesAreFoundByRefusals(t *testing.T) {
	t.Parallel()
	for _, tc := range crashes {
		t.Run(fmt.Sprint(tc.killed, " of ", tc.members), func(t *testing.T) {
			c := newCluster(t, slices.Repeat([]library{ours}, tc.members)...)
			c.crashEarly(c.pick(tc.killed)...)
		})
	}
}

// TestTable prints the median and the longest time of both libraries, from SIGKILL until the last
// survivor has reported the crash.
func TestTable(t *testing.T) {
	if *runs == 0 {
		t.Skip("run by `make crash`")
	}
	fmt.Println("| | this library | v0.7.0 |\n|---|--:|--:|")
	for _, tc := range []struct{ members, killed int }{{8, 1}, {32, 6}} {
		row := fmt.Sprintf("| %d of %d processes killed: all know |", tc.killed, tc.members)
		for _, l := range []library{ours, theirs} {
			times := measure(t, l, tc.members, tc.killed)
			if len(times) == 0 {
				t.Fatalf("%s: no run has ended", l)
			}
			median, most := times[len(times)/2], slices.Max(times)
			row += fmt.Sprintf(" %.2f s (%.2f s) |", median.Seconds(), most.Seconds())
			if l == ours {
				what := fmt.Sprintf("%d of %d killed", tc.killed, tc.members)
				target.AtMost(t, what+", worst run", targetMost, most)
				if tc.killed == 1 {
					target.AtMost(t, what+", median", targetMedian, median)
				}
			}
		}
		fmt.Println(row)
	}
}

// measure returns the sorted times of all runs.
func measure(t *testing.T, l library, members, killed int) (times []time.Duration) {
	for range *runs {
		t.Run(fmt.Sprintf("%s %d of %d", l, killed, members), func(t *testing.T) {
			c := newCluster(t, slices.Repeat([]library{l}, members)...)
			time.Sleep(rand.N(time.Second)) // any moment of a ProbeInterval
			took, _ := c.crash(c.pick(killed)...)
			times = append(times, took)
		})
	}
	slices.Sort(times)
	return times
}
