package ring

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist"
)

// This file keeps keys from moving back and forth to a member that is suspected again and again,
// for example because it keeps pausing. Such a member has "relapsed", and gets its keys back only
// when it has been stable for a while.

const (
	// A member relapses if it is suspected again within quietTime of a refutation. It recovers when
	// it has not been suspect for quietTime.
	quietTime = 10 * time.Second

	// A relapse also requires that the member's suspicions have lasted for leastTotal in all.
	// Suspicions that are caused by lost packets are refuted much sooner.
	leastTotal = 2 * time.Second

	// Relapses are ignored if more than 1/relapseShare of the members, and at least two, were
	// suspect within quietTime. The fault is then probably in the network or in this node.
	relapseShare = 8
)

// suspicions has the members that are suspect or have refuted within quietTime, by name.
type suspicions map[string]suspicion

// suspicion sums up a series of suspicions of one member. Each began within quietTime of the
// previous refutation.
type suspicion struct {
	count   int
	total   time.Duration // summed duration of the suspicions that were refuted
	began   time.Time     // when the latest suspicion began
	expires time.Time     // quietTime after the last refutation; zero while the member is suspect
	streak  streak
}

// relapsed reports whether the member stays without keys even after a refutation. Otherwise a
// member that can send but receives nothing would keep refuting, and get its keys back several
// times before it is declared dead.
func (s suspicion) relapsed() bool { return s.count > 1 && s.total >= leastTotal }

// after returns the updated suspicions for a new member list. It does not modify old.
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

// withoutRelapsed returns the owners that have not relapsed. listed is the size of the member list.
// It returns all owners if too many members were suspect within quietTime, or if only suspects
// would remain.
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
