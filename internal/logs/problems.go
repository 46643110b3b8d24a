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

// recurring is how long a problem stays listed after its last log line, for faults that are logged
// each time they happen.
const recurring = 45 * time.Second

// raises makes each write of the line raise a problem of kind k, which ends after lasts, or never
// if lasts is 0.
func (l *Line) raises(k *problem.Kind, lasts time.Duration) *Line {
	l.problem, l.lasts = k, lasts
	return l
}

// Problems returns the problems of the logger's node.
func (l *Logger) Problems() *problem.List { return l.problems.Load() }

// BelongTo makes l raise its problems in a node's list. It is for the logger of a transport or of a
// layer such as serf.
func (l *Logger) BelongTo(problems *problem.List) { l.problems.Store(problems) }
