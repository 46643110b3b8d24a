package linkmap

import (
	"cmp"
	"slices"

	"github.com/swimguard/memberlist/internal/probelog"
)

// run is an unbroken series of clearly too slow round trips on a link, up to its newest one. A link
// between small groups has too few probes in a window for a median, so its run decides whether it
// is slow.
//
// Among 100 groups of one member, a full run takes up to ten minutes. Above about 16 such groups,
// or if the slowdown is half an hour old, a new map may miss some slow links at first.
type run struct {
	index  int // the linkIndex
	usual  Range
	probes []probe
	ended  bool // a quicker round trip was found, or the run has slowRun probes
}

// followRuns fills the runs from b, which has the probes of the last window by link. That window
// begins at from. It then goes back one window at a time, until all runs have ended or it has read
// runWindows windows.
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

// extend adds older probes to the run, newest first, until the run ends. It sorts older in place.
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
