package idle

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

var (
	sizes = flag.String("members", "", "`sizes` of the clusters, such as 5,50")

	// The first push/pull comes 30 to 60 s after the start, and 30 s later with more than 32 members.
	settle = flag.Duration("settle", 45*time.Second, "how long after the joins the measurement begins")
	window = flag.Duration("window", time.Minute, "how long the measurement takes")
)

// The rows of the table.
const (
	floor     = "the floor"
	library   = "this library"
	underSerf = "under package serf"
	original  = "v0.7.0"
	ourAgent  = "our agent"
	serfAgent = "Serf's agent"
)

// crowd is how many nodes share one process.
const crowd = 40

// cluster is the processes of one row.
type cluster []process

// TestIdle prints the table of docs/measurements.md, and fails if a figure misses its target.
func TestIdle(t *testing.T) {
	if *sizes == "" {
		t.Skip("needs -members, Linux, and two minutes")
	}
	programs := buildAll(t)
	rows, clusters := []string{}, map[string]cluster{}
	add := func(kind, of string, c cluster) { rows, clusters[kind+of] = append(rows, kind+of), c }
	var groups []string
	for size := range strings.SplitSeq(*sizes, ",") {
		n, err := strconv.Atoi(size)
		if err != nil || n < 2 {
			t.Fatalf("-members: %q is not the size of a cluster", size)
		}
		of := fmt.Sprintf(", %d members", n)
		groups = append(groups, of)
		add(floor, of, startFloor(t, programs[floor], n))
		for _, kind := range []string{library, underSerf, original, ourAgent, serfAgent} {
			add(kind, of, startCluster(t, kind, programs[kind], n))
		}
	}
	together := fmt.Sprintf(", %d nodes with a key in one process", crowd)
	for _, kind := range []string{library, original} {
		p := start(t, programs[kind], "-name", name(0), "-bind", freeAddress(t), "-more", fmt.Sprint(crowd-1))
		p.await(t, names(crowd)...)
		add(kind, together, cluster{p})
	}

	time.Sleep(*settle)
	used := measure(t, clusters)
	fmt.Println("| one process | processor time, µs a second | wake-ups a second | own memory, MB |\n|---|--:|--:|--:|")
	for _, row := range rows {
		fmt.Printf("| %s | %.0f | %.1f | %.1f |\n", row, used[row].micros, used[row].wakeups, used[row].megabytes)
	}

	atMost := func(kind string, times float64, other, of string) {
		got := used[kind+of].micros / used[other+of].micros
		t.Logf("%s%s: %.2f times the time of %s", kind, of, got, other)
		if !(got <= times) {
			t.Errorf("want %.2f times at most", times)
		}
	}
	for _, of := range groups {
		atMost(library, 1.5, floor, of)
		atMost(underSerf, 1.5, floor, of)
		atMost(ourAgent, 2, floor, of)
		atMost(ourAgent, 1.0/3, serfAgent, of)
		if got := used[ourAgent+of].megabytes; got >= 5 {
			t.Errorf("%s%s: %.1f MB of its own, want less than 5", ourAgent, of, got)
		}
	}
	atMost(library, 0.5, original, together)
}

// measure returns the mean of each cluster's processes, with time and wake-ups for one second.
func measure(t *testing.T, clusters map[string]cluster) map[string]usage {
	before, began := map[process]usage{}, map[process]time.Time{}
	for _, c := range clusters {
		for _, p := range c {
			before[p], began[p] = p.usage(t), time.Now()
		}
	}
	time.Sleep(*window)
	means := map[string]usage{}
	for row, c := range clusters {
		var mean usage
		for _, p := range c {
			now, seconds, n := p.usage(t), time.Since(began[p]).Seconds(), float64(len(c))
			mean.micros += (now.micros - before[p].micros) / seconds / n
			mean.wakeups += (now.wakeups - before[p].wakeups) / seconds / n
			mean.megabytes += now.megabytes / n
			if text := read(t, p.output); strings.Contains(strings.ToLower(text), "failed") {
				t.Errorf("%s: the cluster was not idle:\n%s", row, text)
			}
		}
		means[row] = mean
	}
	return means
}

// buildAll returns the program of each kind.
func buildAll(t *testing.T) map[string]string {
	build := func(args ...string) string {
		path := filepath.Join(t.TempDir(), "program")
		if out, err := exec.Command("go", slices.Concat([]string{"build"}, args[:len(args)-1], []string{"-o", path}, args[len(args)-1:])...).CombinedOutput(); err != nil {
			t.Fatalf("building %v: %v\n%s", args, err, out)
		}
		return path
	}
	member := build("./member")
	return map[string]string{
		floor: build("./floor"), library: member, underSerf: member, original: build("-tags=incumbent", "./member"),
		ourAgent: build("-C", "../..", "./cmd/memberlist"), serfAgent: build("github.com/hashicorp/serf/cmd/serf"),
	}
}

func startFloor(t *testing.T, program string, n int) (c cluster) {
	var addrs []string
	for range n {
		addrs = append(addrs, freeAddress(t))
	}
	for i, addr := range addrs {
		c = append(c, start(t, program, slices.Concat([]string{"-bind", addr}, addrs[:i], addrs[i+1:])...))
	}
	for _, p := range c {
		p.await(t, "answered")
	}
	return c
}

// startCluster returns when the first member knows all others.
func startCluster(t *testing.T, kind, program string, n int) (c cluster) {
	seed := freeAddress(t)
	for i := range n {
		args := []string{"-name", name(i)}
		switch kind {
		case underSerf:
			args = append(args, "-serf")
		case ourAgent:
			args = append([]string{"agent"}, args...)
		case serfAgent:
			args = []string{"agent", "-node", name(i), "-rpc-addr", freeAddress(t)}
		}
		if i == 0 {
			args = append(args, "-bind", seed)
		} else {
			args = append(args, "-bind", freeAddress(t), "-join", seed)
		}
		c = append(c, start(t, program, args...))
		c[0].await(t, name(i))
	}
	return c
}

func freeAddress(t *testing.T) string { return fmt.Sprint("127.0.0.1:", testkit.FreePort(t)) }

func name(i int) string { return fmt.Sprintf("node-%03d", i) }

func names(n int) (all []string) {
	for i := range n {
		all = append(all, name(i))
	}
	return all
}
