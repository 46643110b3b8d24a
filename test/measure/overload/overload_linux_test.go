package overload

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	runs      = flag.Int("runs", 0, "`number` of clusters for each cap; all run at once, so each further one needs two more cores")
	multiples = flag.String("multiples", "3,2,1.25", "the caps, as `multiples` of the idle need")
)

// Times in seconds.
const (
	started = 5   // an uncapped start is over, so the next one may begin
	settled = 20  // the idle need is the mean from here on
	watched = 150 // the life of a capped cluster
	hungry  = 3   // a start uses up each cap for at least this long
	calm    = 20  // how long a cluster must stay below its cap
	stretch = 5   // the longest time over which its use is averaged meanwhile
	target  = 45
)

const (
	fifth  = 0.2
	usedUp = 0.9 // of the cap; an idle cluster uses 0.8 of a cap of 1.25 times its need
)

var ours = []string{library, withDelegate}

// TestOverload prints a table. The test fails if this library reports a death, does not
// converge, or misses the target on a fifth of a core.
func TestOverload(t *testing.T) {
	if *runs <= 0 {
		t.Skip("needs -runs, and four minutes")
	}
	var factors []float64
	for text := range strings.SplitSeq(*multiples, ",") {
		factor, err := strconv.ParseFloat(text, 64)
		if err != nil || !(factor > 0) {
			t.Fatalf("-multiples: %q is not a positive number", text)
		}
		factors = append(factors, factor)
	}
	var out table
	var all sync.WaitGroup
	// The need drifts by a fifth within a minute. So each cap follows a cluster that idles beside it.
	need := map[string]*gauge{}
	for _, kind := range ours {
		need[kind] = measureUncapped(t, &out, &all, kind)
		time.Sleep(started * time.Second)
	}
	time.Sleep(settled * time.Second)

	capped := func(row, kind string, share limit, n int, most float64) {
		row = "CPU limit " + row
		known, idle, deaths := out.cell(row+": converged", kind), out.cell(row+": CPU use settled", kind), out.cell(row+": false positives", kind)
		all.Go(func() { *known, *idle, *deaths = measureCapped(t, row, kind, share, n, most) })
	}
	for _, kind := range ours {
		capped("20 % of a core", kind, fixed(fifth), *runs, target)
		for _, factor := range factors {
			capped(fmt.Sprint(factor, " × idle usage"), kind, need[kind].times(factor), *runs, never)
		}
	}
	// v0.7.0 has no other row, because its uncapped start can take both cores and end in false deaths.
	capped("20 % of a core", original, fixed(fifth), *runs, never)
	all.Wait()
	out.print(library, withDelegate, original)
}

// measureUncapped starts a cluster that outlives the capped ones, and returns its gauge.
func measureUncapped(t *testing.T, out *table, all *sync.WaitGroup, kind string) *gauge {
	known, start := out.cell("no CPU limit: converged", kind), out.cell("CPU time of a start, beyond idling", kind)
	floor := run(setup{Kind: kind, Floor: true}, fixed(uncapped), 3, new(gauge))
	if floor.joined == never {
		t.Errorf("%s: the joins of the floor have not ended", kind)
	}
	*out.cell("of `Create` and `Join` alone", kind) = fmt.Sprintf("%.2f s", slices.Max(floor.used))
	idle, use := out.cell("idle usage, of a core", kind), new(gauge)
	all.Go(func() {
		const life = 2*settled + watched
		r := run(setup{Kind: kind}, fixed(uncapped), life, use)
		if r.deaths > 0 || r.known == never {
			t.Errorf("%s, uncapped: %d false positives, and converged after %.0f s", kind, r.deaths, r.known)
		}
		need := r.share(settled, life)
		*known, *start, *idle = times([]float64{r.known}, life), fmt.Sprintf("%.2f s", r.used[settled]-settled*need), percent(need)
	})
	return use
}

// measureCapped returns three cells: when all know all; when the cluster is idle; the false deaths of all runs.
func measureCapped(t *testing.T, row, kind string, share limit, n int, most float64) (converged, settled, falsePositives string) {
	records := make([]record, n)
	var all sync.WaitGroup
	for i := range records {
		all.Go(func() { records[i] = run(setup{Kind: kind}, share, watched, new(gauge)) })
	}
	all.Wait()
	var known, idle []float64
	deaths := 0
	for _, r := range records {
		if got := r.ofCap(0, hungry); got < usedUp {
			t.Errorf("%s, %s: the start got only %s of its cap, so the machine was the limit and not the cap", kind, row, percent(got))
		}
		at := idleAt(r)
		known, idle, deaths = append(known, r.known), append(idle, at), deaths+r.deaths
		t.Logf("%s, %s: cap %s, used %s in the first %d s; joined %.0f s, known %.0f s, idle %.0f s, %d false positives",
			kind, row, percent(r.capped[target]/target), percent(r.share(0, target)), target, r.joined, r.known, at, r.deaths)
	}
	if deaths > 0 && kind != original {
		t.Errorf("%s, %s: %d false positives", kind, row, deaths)
	}
	if slices.Contains(known, never) && kind != original {
		t.Errorf("%s, %s: no convergence within %d s", kind, row, watched)
	}
	if worst := slices.Max(idle); worst > most {
		t.Errorf("%s, %s: idle after %.0f s, want %.0f s at most", kind, row, worst, most)
	}
	return times(known, watched), times(idle, watched-calm), strconv.Itoa(deaths)
}

// idleAt returns the first second at which all have joined and know all, and after which no stretch uses up the cap
// for the time calm. Later bursts do not count, because an idle cluster without a cap has bursts too.
func idleAt(r record) float64 {
	for from := range len(r.used) - calm {
		idle := float64(from) >= max(r.joined, r.known)
		for to := from + 1; to <= from+calm; to++ {
			idle = idle && r.ofCap(max(from, to-stretch), to) < usedUp
		}
		if idle {
			return float64(from)
		}
	}
	return never
}
