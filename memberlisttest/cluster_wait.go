package memberlisttest

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
)

const (
	// The default Cluster.Timeout is baseTimeout plus probesPerMember probe intervals for each
	// member. It grows with the cluster, because an isolated member declares the others dead only
	// after several rounds of probes.
	baseTimeout     = 2 * time.Minute
	probesPerMember = 20

	// Wait checks the member lists this many times in each ProbeInterval.
	checksPerProbe = 10

	// Wait clamps the ProbeInterval to this range, because some tests set it to zero or to hours.
	shortestProbe = 20 * time.Millisecond
	longestProbe  = 5 * time.Second
)

// Wait waits until the lists agree: each running member lists exactly those running members that it
// can reach, with their present metadata, and suspects none. So during a partition, each side must
// list only its own members. The others must have removed a paused member, whose own list does not
// count.
//
// With names, Wait waits until these members list exactly each other, and ignores the lists of the
// rest. Use that to say what you expect of packet loss, or of a cut in one direction.
//
// The lists must stay so for one ProbeInterval. In that time, callbacks and rings catch up, and new
// members open their connections for crash detection. After [Cluster.Timeout], Wait fails the test,
// and prints who lists whom. It fails at once if no member runs.
func (c *Cluster[M]) Wait(names ...string) {
	c.t.Helper()
	for _, name := range names {
		if !c.named(name).transport.isOpen() {
			c.t.Fatalf("memberlisttest: cannot wait for %s, which has ended", name)
		}
	}
	// Only log unknown names, because the test may add these members later.
	if unknown := c.Network.unknownInPartition(); len(unknown) > 0 {
		c.t.Logf("memberlisttest: the partition names %q, but the members are %q", unknown, c.names)
	}
	interval := c.probeInterval()
	timeout := cmp.Or(c.Timeout, baseTimeout+time.Duration(probesPerMember*len(c.names))*interval)
	deadline := time.Now().Add(timeout)
	for agreed := 0; agreed <= checksPerProbe; time.Sleep(interval / checksPerProbe) {
		groups := c.groups(names)
		switch {
		case len(c.running()) == 0:
			c.t.Fatalf("memberlisttest: cannot wait, because no member runs: all of %q have ended", c.names)
		case !slices.ContainsFunc(groups, group[M].disagrees):
			agreed++
		case time.Now().Before(deadline):
			agreed = 0
		default:
			c.t.Fatalf("memberlisttest: the lists do not agree after %v:%s", timeout, describe(groups))
		}
	}
}

func (c *Cluster[M]) probeInterval() time.Duration {
	interval := shortestProbe
	for _, p := range c.running() {
		interval = max(interval, p.probeInterval)
	}
	return min(interval, longestProbe)
}

// group is a set of members, by name, that should list exactly each other.
type group[M any] map[string]*process[M]

// groups returns the named members as one group. Without names, it returns one group for each set
// of running members that can reach each other.
func (c *Cluster[M]) groups(names []string) []group[M] {
	c.t.Helper()
	parts := [][]string{names}
	if len(names) == 0 {
		parts = c.Network.parts(namesOf(c.running()))
	}
	var groups []group[M]
	for _, part := range parts {
		g := group[M]{}
		for _, name := range part {
			g[name] = c.named(name)
		}
		groups = append(groups, g)
	}
	return groups
}

func (g group[M]) disagrees() bool {
	for _, p := range g {
		listed := layer.Members(p.list)
		isWrong := func(n *memberlist.Node) bool { return g[n.Name] == nil || g.remark(n) != "" }
		if len(listed) != len(g) || slices.ContainsFunc(listed, isWrong) {
			return true
		}
	}
	return false
}

// remark returns why the list entry n is not up to date (suspect, or old metadata), or "" if it is.
func (g group[M]) remark(n *memberlist.Node) string {
	p := g[n.Name]
	switch {
	case n.State == memberlist.StateSuspect:
		return " (suspect)"
	case p != nil && !bytes.Equal(n.Meta, p.list.LocalNode().Meta):
		return " (old metadata)"
	}
	return ""
}

// describe returns lines that say who lists whom.
func describe[M any](groups []group[M]) string {
	var b strings.Builder
	for _, g := range groups {
		names := slices.Sorted(maps.Keys(g))
		fmt.Fprintf(&b, "\nwant %s to list exactly each other:", strings.Join(names, ", "))
		for _, name := range names {
			var listed []string
			for _, n := range layer.Members(g[name].list) {
				listed = append(listed, n.Name+g.remark(n))
			}
			slices.Sort(listed)
			fmt.Fprintf(&b, "\n  %s lists %s", name, strings.Join(listed, ", "))
		}
		for _, name := range names {
			if err := layer.Of(g[name].list).Joiner.JoinError(); err != nil {
				fmt.Fprintf(&b, "\n  %s cannot join: %v", name, strings.ReplaceAll(err.Error(), "\n", "\n    "))
			}
		}
	}
	return b.String()
}
