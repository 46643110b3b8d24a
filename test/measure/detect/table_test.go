package detect

import (
	"flag"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/target"
)

var (
	full  = flag.Bool("full", false, "run the scenarios at the sizes of docs/measurements.md")
	seeds = flag.Int("seeds", 0, "runs of each scenario, with the seeds from 0 up; 0 lets each test choose")
)

// TestMain makes garbage collections rare, because v0.7.0 makes a new compressor for each packet.
// That saves a third of the time.
func TestMain(m *testing.M) {
	debug.SetGCPercent(800)
	debug.SetMemoryLimit(4e9)
	m.Run()
}

// sized returns small in the ordinary run, and large with -full.
func sized[T any](small, large T) T {
	if *full {
		return large
	}
	return small
}

// runs returns few in the ordinary run and many with -full, unless -seeds is set.
func runs(few, many int) int {
	if *seeds > 0 {
		return *seeds
	}
	return sized(few, many)
}

// repeat calls play with a new cluster for each seed from 0 up. All calls add to one result.
func repeat[R any](t *testing.T, sys *system, o options, runs int, play func(*cluster, *R)) (result R) {
	for seed := range uint64(runs) {
		o.sys, o.seed = sys, seed
		run(t, o, func(c *cluster) { play(c, &result) })
	}
	return result
}

// both calls repeat for this library and for v0.7.0.
func both[R any](t *testing.T, o options, runs int, play func(*cluster, *R)) (us, them R) {
	return repeat(t, current, o, runs, play), repeat(t, incumbent, o, runs, play)
}

// head begins a table in Markdown, which -v shows.
func head(t *testing.T, cells ...any) {
	row(t, cells...)
	fmt.Fprintf(t.Output(), "|---|%s\n", strings.Repeat("--:|", len(cells)-1))
}

// sideBySide begins a table with a column for each library.
func sideBySide(t *testing.T) { head(t, "", current.name, incumbent.name) }

func row(t *testing.T, cells ...any) {
	fmt.Fprintf(t.Output(), strings.Repeat("| %v ", len(cells))+"|\n", cells...)
}

// pair puts two figures into one cell.
func pair(a, b any) string { return fmt.Sprint(a, " / ", b) }

// never stands for an event that has not happened when the scenario ends.
const never = 1000 * time.Hour

// times are the results of several runs.
type times []time.Duration

func (d times) median() time.Duration {
	if len(d) == 0 {
		return never
	}
	return slices.Sorted(slices.Values(d))[len(d)/2]
}

func (d times) most() time.Duration { return slices.Max(d) }

// String returns the median, and in brackets the longest time.
func (d times) String() string {
	if len(d) == 1 || d.median() == never {
		return secs(d.median())
	}
	return fmt.Sprintf("%s (%s)", secs(d.median()), secs(d.most()))
}

func secs(d time.Duration) string {
	switch {
	case d == never:
		return "never"
	case d < 100*time.Millisecond:
		return fmt.Sprintf("%.3f s", d.Seconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}

// loads are the traffic of several runs.
type loads []load

func (ls loads) mean() (m load) {
	for _, l := range ls {
		m.packets += l.packets / float64(len(ls))
		m.bytes += l.bytes / float64(len(ls))
		m.streamBytes += l.streamBytes / float64(len(ls))
	}
	return m
}

func (ls loads) String() string {
	return fmt.Sprintf("%.1f packets, %.0f bytes", ls.mean().packets, ls.mean().bytes)
}

const (
	mostPackets = 1.5 // the packets that this library may send for each packet of v0.7.0
	noise       = 0.1 // added to mostPackets in the ordinary run, which compares single short runs

	// mostPacketsHealing replaces mostPackets when two halves merge after a partition of 10 s. That takes
	// just over 1.5 times the packets, which is the accepted cost of healing at once.
	mostPacketsHealing = 1.6
)

// compareTraffic prints a row, and fails the test if this library has sent too many packets.
func compareTraffic(t *testing.T, what string, us, them loads) {
	t.Helper()
	compareTrafficWithin(t, what, us, them, mostPackets)
}

// compareTrafficWithin is compareTraffic with a limit in place of mostPackets.
func compareTrafficWithin(t *testing.T, what string, us, them loads, limit float64) {
	t.Helper()
	row(t, what+": traffic", us, them)
	most := limit + sized(noise, 0)
	target.AtMost(t, what+", packets", most*them.mean().packets, us.mean().packets)
}
