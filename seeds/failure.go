package seeds

import (
	"cmp"
	"time"

	"github.com/swimguard/memberlist/internal/problem"
)

// sourceFailure raises a problem in Status when the source keeps failing. Without a working source,
// a split of the cluster would go unnoticed.
type sourceFailure struct{ since time.Time }

const (
	// If the node has other members, a failing source is a problem only after sourceFailureTimeout.
	// Such a node can do without its source for a while, as during the maintenance of an API.
	sourceFailureTimeout = 10 * time.Minute

	// A raised problem expires after problemLasts unless it is raised again. That is longer than
	// any round, so the problem expires only after Follow has returned.
	problemLasts = 2 * sourceTime
)

// observe records the result of one call of the source, and raises or clears the problem. err is
// nil if the call has succeeded.
func (s *sourceFailure) observe(problems *problem.List, err error, alone bool) {
	const origin = "source of seeds"
	s.since = cmp.Or(s.since, time.Now())
	kind, timeout := problem.NoSeed, sourceFailureTimeout
	if alone {
		kind, timeout = problem.JoinFailed, problem.Restart
	}
	if err == nil {
		s.since = time.Time{}
	}
	if err == nil || time.Since(s.since) < timeout {
		problems.Clear(origin)
		return
	}
	problems.Raise(origin, kind, "its source of seeds keeps failing: "+err.Error(), problemLasts)
}
