package large

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/program"
	"github.com/swimguard/memberlist/test/internal/target"
)

var (
	ours       = flag.String("ours", "", "print a table for these `sizes` of this library, from 20 up, such as 300,1000")
	theirs     = flag.String("theirs", "", "the same for hashicorp/memberlist v0.7.0")
	starts     = flag.Uint("starts", 20, "how many members of this library start in a second")
	maxJoining = flag.Uint("joining", 0, "how many members may have started and not joined; 0 means no limit")
	patience   = flag.Duration("patience", 2*time.Minute, "how long to wait for the last member")
	logs       = flag.String("logs", "", "write the members' logs into this `folder`")
)

// timing says how long the test lets the cluster rest.
type timing struct {
	rest    time.Duration // before the first fault; its second half is measured
	between time.Duration // from one fault to the next, at least
}

// mostCPUAtRest is the share of the machine's CPU time that the cluster of a table may use at rest.
// Above it, the times would show an overloaded machine, and not the library.
const mostCPUAtRest = 0.5

var faults = []struct {
	name    string
	signal  syscall.Signal
	victims func(size int) int
}{
	{"one is killed", syscall.SIGKILL, one},
	{"one leaves", syscall.SIGTERM, one},
	{"one is frozen", syscall.SIGSTOP, one},
	{"one in twenty leaves", syscall.SIGTERM, oneInTwenty},
	{"one in twenty is killed", syscall.SIGKILL, oneInTwenty},
}

func one(int) int { return 1 }

func oneInTwenty(size int) int { return size / 20 }

const memberPackage = "github.com/swimguard/memberlist/test/measure/large/member"

func TestMain(m *testing.M) { program.Main(m) }

func TestEveryMemberRemovesTheStoppedOnes(t *testing.T) {
	if *ours != "" || *theirs != "" {
		t.Skip("the table needs the whole machine")
	}
	c := startCluster(t, program.Build(memberPackage), 40, time.Second/20)
	_, atStart := runFaults(c, timing{rest: 3 * time.Second}, math.Inf(1))
	for _, report := range append(atStart, c.takeFalsePositives()...) {
		t.Error("false positive:", report)
	}
}

func TestTable(t *testing.T) {
	if *ours == "" && *theirs == "" {
		t.Skip("needs -ours or -theirs")
	}
	for _, library := range []struct {
		name       string
		flags      []string
		sizes      []int
		startPause time.Duration
	}{
		{"this library", nil, parseSizes(t, "-ours", *ours), time.Second / time.Duration(max(1, *starts))},
		{"v0.7.0", []string{program.Original()}, parseSizes(t, "-theirs", *theirs), time.Second / 4}, // a quicker start can overload it for good
	} {
		for _, size := range library.sizes {
			column := fmt.Sprintf("%s, %d members", library.name, size)
			if *maxJoining == 0 {
				column += ", no limit on joins"
			}
			t.Run(column, func(t *testing.T) {
				c := startCluster(t, program.Build(memberPackage, library.flags...), size, library.startPause)
				rows, atStart := runFaults(c, timing{rest: 30 * time.Second, between: 10 * time.Second}, mostCPUAtRest)
				reports := c.takeFalsePositives()
				rows = append(rows, row{"false positives during the start", strconv.Itoa(len(atStart))})
				rows = append(rows, row{"false positives afterwards", strconv.Itoa(len(reports))})
				fmt.Printf("\n| | %s |\n|---|--:|\n", column)
				for _, r := range rows {
					fmt.Printf("| %s | %s |\n", r.name, r.cell)
				}
				if len(reports) > 0 && library.flags == nil {
					t.Logf("the first false positive: %s; the last: %s", reports[0], reports[len(reports)-1])
					target.Missed(t, column+", false positives after the start", 0, len(reports))
				}
			})
		}
	}
}

type row struct{ name, cell string }

// runFaults takes a cluster that has just started through all faults. It fails the test if a stopped member stays listed.
// It ends the test if the cluster at rest uses more than the share mostCPU of the CPU time.
// atStart has the false positives before the first fault.
func runFaults(c *cluster, pauses timing, mostCPU float64) (rows []row, atStart []string) {
	t := c.t
	add := func(name, format string, args ...any) {
		rows = append(rows, row{name, fmt.Sprintf(format, args...)})
		t.Logf("%s %s: %s", time.Now().Format(time.TimeOnly), name, rows[len(rows)-1].cell)
	}
	members := float64(c.size)
	_, missing := c.await(*patience, func(m *member) time.Time { return m.converged })
	if missing > 0 {
		t.Fatalf("%d members do not list all others after %v, with %d false positives", missing, *patience, len(c.takeFalsePositives()))
	}
	start := readUsage(t).since(c.before)
	add("start: until converged", "%.0f s", start.seconds)
	add("start: CPU time per member", "%.2f s", start.cpu/members)
	add("start: CPU time of the busiest seed", "%.2f s", c.busiestSeed())

	time.Sleep(pauses.rest / 2)
	before := readUsage(t)
	time.Sleep(pauses.rest / 2)
	rest := readUsage(t).since(before)
	if share := rest.cpu / rest.seconds / float64(runtime.NumCPU()); share > mostCPU {
		t.Fatalf("at rest, %.0f %% of the CPU time is in use, want at most %.0f %%: choose fewer members, or stop other programs",
			100*share, 100*mostCPU)
	}
	add("at rest: CPU time per member and second", "%.1f ms", 1000*rest.cpu/rest.seconds/members)
	atStart = c.takeFalsePositives()

	var stopped []*member
	for _, fault := range faults {
		victims := c.running()
		rand.Shuffle(len(victims), func(i, j int) { victims[i], victims[j] = victims[j], victims[i] })
		victims = victims[:fault.victims(c.size)]
		stopped = append(stopped, victims...)

		before, began := readUsage(t), time.Now()
		c.signal(victims, fault.signal)
		known, missing := c.await(*patience, func(m *member) time.Time { return m.removedAll(victims) })
		if missing > 0 {
			t.Errorf("%s: %d members still list a victim after %v", fault.name, missing, *patience)
			add(fault.name+": all know", "over %.0f s", patience.Seconds())
			return rows, atStart
		}
		add(fault.name+": all know", "%.2f s", known.Sub(began).Seconds())
		time.Sleep(time.Until(began.Add(pauses.between)))
		cost := readUsage(t).since(before).beyond(rest)
		add(fault.name+": extra CPU time per member", "%.0f ms", 1000*cost.cpu/members)
		t.Logf("each member has sent %.0f more UDP packets, and opened %.2f more TCP connections",
			cost.packets/members, cost.connections/members)
	}
	if n := c.listsOf(stopped); n > 0 {
		t.Errorf("%d members list a stopped member again", n)
	}
	return rows, atStart
}

// takeFalsePositives returns those since the last call.
func (c *cluster) takeFalsePositives() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	reports := c.falsePositives
	c.falsePositives = nil
	return reports
}

func parseSizes(t *testing.T, flagName, list string) (sizes []int) {
	const least, most = 20, 10000
	if list == "" {
		return nil
	}
	for field := range strings.SplitSeq(list, ",") {
		size, err := strconv.Atoi(field)
		if err != nil || size < least || size > most {
			t.Fatalf("%s: %q is not a number from %d to %d", flagName, field, least, most)
		}
		sizes = append(sizes, size)
	}
	return sizes
}
