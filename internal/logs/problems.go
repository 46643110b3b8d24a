package logs

import (
	"time"

	"github.com/swimguard/memberlist/internal/problem"
)

// The lines about the list of problems.
var (
	Problem = event(warn, "problem",
		"Problem {code}: {problem}. {advice}",
		"The node is not healthy.",
		"See [the code](troubleshooting.md#problem-codes).")
	ProblemEnded = event(info, "problem has ended",
		"Problem {code} has ended",
		"The code is no longer in the status.",
		"Nothing.")
	Protection = event(info, "protection",
		"Protection: {protection}",
		"The protection that is in force at the start.",
		"Nothing, if that is what you have configured.").aboutAny()
)

// recurring is how long a problem outlasts the last line of a fault that is logged each time it happens.
const recurring = 45 * time.Second

// raises makes the line a problem of its node, for that long after each write, or for good with 0.
func (l *Line) raises(k *problem.Kind, lasts time.Duration) *Line {
	l.problem, l.lasts = k, lasts
	return l
}

// Problems returns the problems of the logger's node.
func (l *Logger) Problems() *problem.List { return l.problems.Load() }

// BelongTo lets the logger of a transport or of a layer raise its problems in the list of a node.
func (l *Logger) BelongTo(problems *problem.List) { l.problems.Store(problems) }
