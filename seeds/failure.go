package seeds

import (
	"cmp"
	"time"

	"github.com/swimguard/memberlist/internal/problem"
)

// sourceFailure makes a problem of a source that keeps failing, because without it a split stays unnoticed.
type sourceFailure struct{ since time.Time }

const (
	// A node with members can do without its source for a while, as during the maintenance of an API.
	sourceFailureTimeout = 10 * time.Minute

	// A problem outlasts the longest round, and ends some time after Follow does.
	problemLasts = 2 * sourceTime
)

// observe takes the error of one call of the source, or nil.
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
