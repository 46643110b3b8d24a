package report

import (
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/problem"
)

// Problems logs the problems that have begun or ended since the last call, and sets the gauges.
// Calls must not overlap.
func (r *Reporter) Problems(current []problem.Sign) {
	for _, p := range r.problems {
		if !problem.Has(current, p.Kind) {
			if !r.life.Closing() {
				r.Log.Write(logs.ProblemEnded, p.Code)
			}
			r.Meter.ReportLabelled(meter.Problem, 0, p.Code)
		}
	}
	for _, p := range current {
		if !problem.Has(r.problems, p.Kind) {
			r.Log.Write(logs.Problem, p.Code, p.Text, p.Remedy)
		}
		r.Meter.ReportLabelled(meter.Problem, 1, p.Code)
	}
	r.problems = current
	for _, e := range r.Log.Problems().Expiries() {
		r.Meter.ReportLabelled(meter.CertificateLeft, float32(time.Until(e.Until).Seconds()), e.What)
	}
}
