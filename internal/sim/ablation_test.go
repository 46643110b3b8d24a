//go:build !race

package sim

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

var ablationFlag = flag.Bool("sim.ablation", false, "print what each mechanism is worth")

// TestEveryMechanismHasItsBounds checks the table of bounds in docs/detection.md.
func TestEveryMechanismHasItsBounds(t *testing.T) {
	doc, err := os.ReadFile("../../docs/detection.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(doc), "### Bounds")
	names := []string{"PauseTolerance", "round trips", "evidence", "self-healing", "ConfirmNewcomers"}
	for _, name := range append(names, swim.Mechanisms()...) {
		if !strings.Contains(table, "\n| "+name) {
			t.Errorf("no line says what %s may cost at most", name)
		}
	}
}

// TestAblation prints what each mechanism is worth. Each line has one mechanism off.
func TestAblation(t *testing.T) {
	if !*ablationFlag {
		t.Skip("needs -sim.ablation")
	}
	fmt.Println("| off | killed | crash of one | of a fifth | messages | news | flip-flop | cut off | on waking | churn | suspected |")
	fmt.Println("|---|---|---|---|---|---|---|---|---|---|---|")
	lines := [][]string{nil}
	for _, name := range swim.Mechanisms() {
		lines = append(lines, []string{name})
	}
	for _, off := range lines {
		name, change := strings.Join(off, ""), switchOff(off...)
		var one []time.Duration
		sent := 0
		for seed := range uint64(5) {
			took, messages := crashKnownToAll(64, 1, seed, change)
			one, sent = append(one, took), sent+messages
		}
		var killed time.Duration
		for seed := range uint64(5) {
			c := warmCluster(64, seed, fixedLink, change)
			killed = max(killed, c.untilAllKnow(t, (*Cluster).kill, c.randomNodes(13)))
		}
		fifth, _ := crashKnownToAll(64, 13, 1, change)
		fmt.Printf("| %s | %.2f s | %.1f s | %.1f s | %d | %d ms | %d | %d | %d | %.1f %% | %d |\n", cmp.Or(name, "all on"), killed.Seconds(),
			durationQuantile(one, 0.5).Seconds(), fifth.Seconds(), sent/5, ablationNews(change).Milliseconds(),
			ablationFlipFlop(change), ablationCutOff(change), ablationFrozen(change), ablationChurn(change), ablationLoss(change))
	}
}

// ablationNews returns how long one update takes to reach all of 64 members.
func ablationNews(change func(*swim.Params)) time.Duration {
	c := warmCluster(64, 1, fixedLink, change)
	from := c.Nodes[5]
	c.updateMeta(from, 20)
	start := c.Net.Now()
	c.RunUntil(time.Minute, time.Millisecond, func() bool {
		for _, n := range c.Nodes {
			if n.Core.Member(from.Name).Incarnation < from.Core.Incarnation() {
				return false
			}
		}
		return true
	})
	return c.Net.Now() - start
}

// ablationCount counts joins and leaves: those of n7 at the others, or with at7 leaves of
// the others at n7.
func ablationCount(c *Cluster, at7 bool) *int {
	count := new(int)
	c.OnNotice = func(n *Node, x swim.Notice) {
		if (x.Kind == swim.NoticeLeave || x.Kind == swim.NoticeJoin && !at7) && (n.Name == "n7") == at7 && (x.Node.Name == "n7") != at7 {
			*count++
		}
	}
	return count
}

// ablationFlipFlop cuts the way to one of 32 members for 20 s of every 40 s, for six
// minutes, and counts its joins and leaves.
func ablationFlipFlop(change func(*swim.Params)) int {
	c := warmCluster(32, 1, fixedLink, change)
	count := ablationCount(c, false)
	for range 9 {
		for i := range c.Nodes {
			c.Net.Cut(i, 7)
		}
		c.Run(20 * time.Second)
		c.Net.Heal()
		c.Run(20 * time.Second)
	}
	return *count
}

// ablationCutOff returns how many others one of 32 members declares dead when it is cut
// off for a minute.
func ablationCutOff(change func(*swim.Params)) int {
	c := warmCluster(32, 1, fixedLink, change)
	count := ablationCount(c, true)
	c.Net.Partition(1, 7)
	c.Run(time.Minute)
	c.Net.Heal()
	c.Run(30 * time.Second)
	return *count
}

// ablationFrozen returns how many others a member declares dead whose process did not run
// for a minute.
func ablationFrozen(change func(*swim.Params)) int {
	c := warmCluster(32, 1, fixedLink, change)
	count := ablationCount(c, true)
	c.Net.Pause(7, true)
	c.Run(time.Minute)
	c.Net.Resume(7)
	c.Run(30 * time.Second)
	return *count
}

// ablationChurn returns the share of wrong views in percent. Every five seconds, for two
// minutes, one of 32 members crashes and comes back at another address.
func ablationChurn(change func(*swim.Params)) float64 {
	c := warmCluster(32, 1, fixedLink, change)
	wrong, views := 0, 0
	for range 24 {
		n := c.Nodes[c.rng.IntN(len(c.Nodes))]
		c.crash(n)
		c.Run(time.Second)
		c.restart(n, true)
		c.Run(4 * time.Second)
		for _, at := range c.Nodes {
			for _, other := range c.Nodes {
				views++
				if m := at.Core.Member(other.Name); m.Gone() || m.Port != other.port {
					wrong++
				}
			}
		}
	}
	return 100 * float64(wrong) / float64(views)
}

// ablationLoss returns how many suspicions begin among 32 members in a minute in which
// 30 % of the packets are lost.
func ablationLoss(change func(*swim.Params)) (suspected int) {
	link := fixedLink
	link.Loss = 0.3
	c := warmCluster(32, 1, link, change)
	c.OnTrace = func(_ *Node, e swim.TraceEvent) {
		if e.Kind == swim.TraceSuspect {
			suspected++
		}
	}
	c.Run(time.Minute)
	return suspected
}
