package large

import (
	"flag"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/program"
)

var memory = flag.String("memory", "", "print the memory of members with 2 MB of shared state, for these `sizes`")

func TestMemory(t *testing.T) {
	if *memory == "" {
		t.Skip("needs -memory")
	}
	for _, library := range []struct {
		name  string
		flags []string
	}{
		{"this library", nil},
		{"v0.7.0", []string{program.Original()}},
	} {
		for _, size := range parseSizes(t, "-memory", *memory) {
			for _, kind := range []string{"text", "random"} {
				column := fmt.Sprintf("%s, %d members, %s state", library.name, size, kind)
				t.Run(column, func(t *testing.T) {
					built := program.Build(memberPackage, library.flags...)
					random := fmt.Sprintf("-random=%t", kind == "random")
					got := measureMemory(startCluster(t, built, size, time.Second/4, "-state=2000000", random))
					got.print(column)
					if library.flags == nil && got.peakAfter > 1.5*got.peakBefore {
						t.Errorf("the pause has raised the peak from %.1f to %.1f MB, by more than half", got.peakBefore, got.peakAfter)
					}
				})
			}
		}
	}
}

// footprint is resident memory, in MB.
type footprint struct {
	rest, restPrivate     float64 // means over all members
	collected             float64
	seedPeak              float64
	peakBefore, peakAfter float64 // of the member that is stopped
}

func (f footprint) print(column string) {
	fmt.Printf("\n| resident memory | %s |\n|---|--:|\n", column)
	fmt.Printf("| at rest, mean | %.1f MB |\n", f.rest)
	fmt.Printf("| the same without the program's file | %.1f MB |\n", f.restPrivate)
	fmt.Printf("| the same after a forced garbage collection | %.1f MB |\n", f.collected)
	fmt.Printf("| peak of a seed | %.1f MB |\n", f.seedPeak)
	fmt.Printf("| peak of the median member | %.1f MB |\n", f.peakBefore)
	fmt.Printf("| its peak after a pause of 20 s | %.1f MB |\n", f.peakAfter)
}

// measureMemory lets a cluster that has just started rest, and then stops the member with the
// median peak for a while.
func measureMemory(c *cluster) (f footprint) {
	const rest, pause, recovery = 30 * time.Second, 20 * time.Second, 15 * time.Second
	t := c.t
	time.Sleep(rest)
	if _, missing := c.await(*patience, func(m *member) time.Time { return m.converged }); missing > 0 {
		t.Fatalf("%d members do not list all others after %v", missing, *patience)
	}
	members := c.running()
	var peaks []float64
	for _, m := range members {
		f.rest += m.megabytes(t, "VmRSS:") / float64(len(members))
		f.restPrivate += m.megabytes(t, "RssAnon:") / float64(len(members))
		peaks = append(peaks, m.megabytes(t, "VmHWM:"))
	}
	f.seedPeak = slices.Max(peaks[:seeds])
	f.peakBefore = slices.Sorted(slices.Values(peaks))[len(peaks)/2]
	victim := members[slices.Index(peaks, f.peakBefore)]

	victims := []*member{victim}
	c.signal(victims, syscall.SIGSTOP)
	time.Sleep(pause)
	c.signal(victims, syscall.SIGCONT)
	for deadline := time.Now().Add(*patience); c.listsOf(victims) < c.size-1; time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			t.Fatalf("only %d members list %s again after %v", c.listsOf(victims), victim.name, *patience)
		}
	}
	time.Sleep(recovery)
	f.peakAfter = victim.megabytes(t, "VmHWM:")
	f.collected = memoryWithoutGarbage(c)
	return f
}

// memoryWithoutGarbage returns the mean of what the members hold. A process that allocates little
// at rest keeps the garbage of its last exchange, because nothing starts a collection.
func memoryWithoutGarbage(c *cluster) (mean float64) {
	members := c.running()
	for _, m := range members {
		m.process.Signal(syscall.SIGINT)
	}
	if _, missing := c.await(*patience, func(m *member) time.Time { return m.collected }); missing > 0 {
		c.t.Fatalf("%d members have not collected their garbage after %v", missing, *patience)
	}
	for _, m := range members {
		mean += m.megabytes(c.t, "RssAnon:") / float64(len(members))
	}
	return mean
}

// megabytes returns a field of the status that Linux keeps for the process.
func (m *member) megabytes(t *testing.T, field string) float64 {
	line := fieldsOfLines(t, fmt.Sprintf("/proc/%d/status", m.process.Pid), field)[0]
	return number(t, line[1]) * 1024 / 1e6
}
