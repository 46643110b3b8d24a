package ring

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist"
)

const (
	// A member that is suspected within quietTime of a refutation has relapsed, until it has not been suspect for that long.
	quietTime = 10 * time.Second

	// The suspicions must add up to leastTotal. Those that come from lost packets are refuted much sooner.
	leastTotal = 2 * time.Second

	// If more than one member in relapseShare was suspect within quietTime, or more than one in a smaller cluster, the fault is
	// probably that of the network or of this node.
	relapseShare = 8
)

// suspicions has the members that are suspect or have refuted within quietTime, by name.
type suspicions map[string]suspicion

// suspicion is a series of suspicions of one member, each within quietTime of the last refutation.
type suspicion struct {
	count   int
	total   time.Duration // of those that are refuted
	began   time.Time     // the last one
	expires time.Time     // zero while the member is suspect
	streak  streak
}

// relapsed reports whether the member stays without keys after a refutation. One that can send but
// receives nothing keeps refuting, and gets its keys back several times before it is declared dead.
func (s suspicion) relapsed() bool { return s.count > 1 && s.total >= leastTotal }

// after returns the suspicions once the list shows these members.
func (old suspicions) after(now time.Time, members []*memberlist.Node) suspicions {
	next := suspicions{}
	for _, m := range members {
		s, known := old[m.Name]
		wasSuspect := known && s.expires.IsZero()
		hasRefuted := now.Before(s.expires)
		switch {
		case isSuspect(m) && !wasSuspect:
			if !hasRefuted {
				s = suspicion{}
			}
			s.began, s.expires = now, time.Time{}
			s.count++
		case wasSuspect && !isSuspect(m):
			s.total += now.Sub(s.began)
			s.expires = now.Add(quietTime)
		case !wasSuspect && !hasRefuted:
			continue
		}
		next[m.Name] = s
	}
	return next
}

// nextExpiry returns a channel that fires when the next entry expires, or nil.
func (all suspicions) nextExpiry() <-chan time.Time {
	var ends []time.Time
	for _, s := range all {
		if !s.expires.IsZero() {
			ends = append(ends, s.expires)
		}
	}
	if ends == nil {
		return nil
	}
	return time.After(time.Until(slices.MinFunc(ends, time.Time.Compare)))
}

// withoutRelapsed returns the owners that have not relapsed. It returns all owners if too many of the listed members
// were suspect lately, or if only suspects would remain.
func (all suspicions) withoutRelapsed(owners []*memberlist.Node, listed int) []*memberlist.Node {
	if len(all) == 0 || len(all) > max(1, listed/relapseShare) {
		return owners
	}
	steady := slices.DeleteFunc(slices.Clone(owners), func(n *memberlist.Node) bool { return all[n.Name].relapsed() })
	if countSuspects(steady) == len(steady) {
		return owners
	}
	return steady
}
