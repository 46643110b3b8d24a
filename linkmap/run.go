package linkmap

import (
	"cmp"
	"slices"

	"github.com/swimguard/memberlist/internal/probelog"
)

// run has the newest round trips of a link, for as long as they are clearly too slow. It takes the
// place of a median for a link between small groups, which has too few probes in a window.
type run struct {
	index  int // the linkIndex
	usual  Range
	probes []probe
	ended  bool // it has met a quicker round trip, or has slowRun probes
}

// followRuns extends the runs with the bins of the last window, which begins at from. Then it goes
// back window by window until all runs have ended.
func (m *Map) followRuns(runs []run, groups *level, b bins, from tick) {
	for range runWindows {
		for i := range runs {
			runs[i].extend(b.bin(runs[i].index))
		}
		if !slices.ContainsFunc(runs, func(r run) bool { return !r.ended }) {
			return
		}
		until := from
		from -= ticks(window * m.o.Interval)
		b = m.linkBins(groups, from, until, slowOrLeft)
	}
}

// extend adds probes that are older than those of the run. It sorts them.
func (r *run) extend(older []probe) {
	slices.SortStableFunc(older, func(a, b probe) int { return cmp.Compare(b.at, a.at) })
	for _, p := range older {
		if r.ended || p.result != probelog.First {
			continue
		}
		if probelog.RTT(p.value) <= r.usual.far() {
			r.ended = true
			return
		}
		r.probes = append(r.probes, p)
		r.ended = len(r.probes) == slowRun
	}
}
