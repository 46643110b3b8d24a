package idle

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/test/internal/program"
	"github.com/swimguard/memberlist/test/internal/target"
)

var (
	sizes = flag.String("members", "", "`sizes` of the clusters, such as 5,50")

	// The first push/pull comes 30 to 60 s after the start, and 30 s later with more than 32 members.
	settle = flag.Duration("settle", 45*time.Second, "how long after the joins the measurement begins")
	window = flag.Duration("window", time.Minute, "how long the measurement takes")
)

// The rows of the table.
const (
	floor     = "plain UDP ping"
	library   = "this library"
	underSerf = "with `serf`"
	original  = "v0.7.0"
	ourAgent  = "our agent"
	serfAgent = "Serf's agent"

	polled         = "with a `Delegate`"
	notPolled      = "with a `Delegate` and `NoBroadcasts`"
	originalPolled = "v0.7.0 with a `Delegate`"
)

var kinds = []string{floor, library, polled, notPolled, underSerf, original, originalPolled, ourAgent, serfAgent}

const (
	crowd    = 40 // nodes with a key that share one process
	together = 1  // the size of their cluster, in processes
)

// place names a cluster.
type place struct {
	kind      string
	processes int
}

type cluster []process

func TestMain(m *testing.M) { program.Main(m) }

// TestIdle prints the table of docs/measurements.md, and fails if a figure misses its target.
func TestIdle(t *testing.T) {
	if *sizes == "" {
		t.Skip("needs -members, and two minutes")
	}
	programs := buildAll()
	clusters, members := map[place]cluster{}, []int{}
	for size := range strings.SplitSeq(*sizes, ",") {
		n, err := strconv.Atoi(size)
		if err != nil || n < 2 {
			t.Fatalf("-members: %q is not the size of a cluster", size)
		}
		members = append(members, n)
		clusters[place{floor, n}] = startFloor(t, programs[floor], n)
		for _, kind := range kinds[1:] {
			clusters[place{kind, n}] = startCluster(t, kind, programs[kind], n)
		}
	}
	for _, kind := range []string{library, original} {
		p := start(t, programs[kind], "-name", name(0), "-bind", freeAddress(t), "-more", fmt.Sprint(crowd-1))
		p.await(t, names(crowd)...)
		clusters[place{kind, together}] = cluster{p}
	}
	time.Sleep(*settle)
	used := measure(t, clusters)

	fmt.Println("| | CPU, µs/s | wake-ups/s | own memory, MB |\n|---|--:|--:|--:|")
	for _, kind := range kinds {
		printRow(kind, used, kind, members...)
	}
	printRow("forty nodes", used, library, together)
	printRow("forty of v0.7.0", used, original, together)

	atMost := func(kind string, times float64, other string, n int) {
		got := used[place{kind, n}].micros / used[place{other, n}].micros
		t.Logf("%v: %.2f times the time of %s", place{kind, n}, got, other)
		what := fmt.Sprintf("%s among %d, CPU time relative to %s", kind, n, other)
		target.AtMost(t, what, times, got)
	}
	for _, n := range members {
		atMost(library, 1.5, floor, n)
		atMost(polled, 0.8, originalPolled, n) // each poll wakes the process
		atMost(notPolled, 0.4, originalPolled, n)
		atMost(underSerf, 1.5, floor, n)
		atMost(ourAgent, 2, floor, n)
		atMost(ourAgent, 1.0/3, serfAgent, n)
		if got := used[place{ourAgent, n}].megabytes; got >= 5 {
			what := fmt.Sprintf("%s among %d, own memory", ourAgent, n)
			target.Missed(t, what, "less than 5 MB", fmt.Sprintf("%.1f MB", got))
		}
	}
	atMost(library, 0.5, original, together)
}

// printRow has a figure for each size in each cell.
func printRow(label string, used map[place]usage, kind string, members ...int) {
	var micros, wakeups, megabytes []string
	for _, n := range members {
		u := used[place{kind, n}]
		micros = append(micros, thousands.ReplaceAllString(fmt.Sprintf("%.0f", u.micros), "$1,$2"))
		wakeups, megabytes = append(wakeups, fmt.Sprintf("%.0f", u.wakeups)), append(megabytes, fmt.Sprintf("%.1f", u.megabytes))
	}
	fmt.Printf("| %s | %s | %s | %s |\n", label, strings.Join(micros, "; "), strings.Join(wakeups, "; "), strings.Join(megabytes, "; "))
}

var thousands = regexp.MustCompile(`(\d)(\d{3})$`)

// death matches the report of a failed member, by any of the programs.
var death = regexp.MustCompile(`(?i)failed"?:? +node-|"event":"failed"`)

// measure returns the time and the wake-ups in a second as the mean of each cluster, and the memory of its largest process.
func measure(t *testing.T, clusters map[place]cluster) map[place]usage {
	before, began := map[process]usage{}, map[process]time.Time{}
	for _, c := range clusters {
		for _, p := range c {
			before[p], began[p] = p.usage(t), time.Now()
		}
	}
	time.Sleep(*window)
	used := map[place]usage{}
	for row, c := range clusters {
		var u usage
		for _, p := range c {
			now, seconds, n := p.usage(t), time.Since(began[p]).Seconds(), float64(len(c))
			u.micros += (now.micros - before[p].micros) / seconds / n
			u.wakeups += (now.wakeups - before[p].wakeups) / seconds / n
			u.megabytes = max(u.megabytes, now.megabytes)
			if text := p.printed(); death.MatchString(text) {
				t.Errorf("%v: the cluster was not idle:\n%s", row, text)
			}
		}
		used[row] = u
	}
	return used
}

// buildAll returns the program of each kind.
func buildAll() map[string]string {
	const here = "github.com/swimguard/memberlist/test/measure/idle"
	member := program.Build(here + "/member")
	incumbent := program.Build(here+"/member", program.Original(), "-tags=incumbent")
	return map[string]string{
		floor: program.Build(here + "/floor"), library: member, underSerf: member, original: incumbent,
		polled: member, notPolled: member, originalPolled: incumbent,
		ourAgent: program.Agent(), serfAgent: program.Build(program.Serf),
	}
}

func startFloor(t *testing.T, path string, n int) (c cluster) {
	var addrs []string
	for range n {
		addrs = append(addrs, freeAddress(t))
	}
	for i, addr := range addrs {
		c = append(c, start(t, path, slices.Concat([]string{"-bind", addr}, addrs[:i], addrs[i+1:])...))
	}
	for _, p := range c {
		p.await(t, "answered")
	}
	return c
}

// startCluster returns when the first member knows all others.
func startCluster(t *testing.T, kind, path string, n int) (c cluster) {
	seed := freeAddress(t)
	for i := range n {
		args := []string{"-name", name(i)}
		switch kind {
		case polled, originalPolled:
			args = append(args, "-delegate")
		case notPolled:
			args = append(args, "-delegate", "-no-broadcasts")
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
		c = append(c, start(t, path, args...))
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
