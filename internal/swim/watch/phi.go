package watch

import (
	"math"

	"github.com/swimguard/memberlist/internal/swim"
)

// The phi accrual detector (Hayashibara, Défago, Yared, Katayama 2004). Phi is -log10 of the
// chance that an answer is still to come, if the gaps between answers are normally distributed.
// Gaps are measured in ping intervals, so they stay valid when the interval changes.

const (
	maxSamples = 1000
	// Fewer samples than minGaps are padded with gaps of exactly one ping interval, so that an
	// early lost ping has little effect.
	minGaps      = 100
	longestGap   = 10   // in ping intervals; a longer wait for an ack is an outage, not a sample
	minDeviation = 0.25 // in ping intervals; keeps small delays from marking a member down
)

// samples holds the last maxSamples values.
type samples[T any] struct {
	values []T
	oldest int
}

// add stores v, and returns the value that v replaces, or zero.
func (s *samples[T]) add(v T) (old T) {
	if len(s.values) < maxSamples {
		s.values = append(s.values, v)
		return old
	}
	old, s.values[s.oldest] = s.values[s.oldest], v
	s.oldest = (s.oldest + 1) % maxSamples
	return old
}

// gaps holds the recent times between two acks. Each is stored in ping intervals, minus 1.
type gaps struct {
	excess       samples[float64]
	sum, squares float64
}

func (g *gaps) add(gap float64) {
	if gap > longestGap {
		return
	}
	x := gap - 1
	old := g.excess.add(x)
	g.sum += x - old
	g.squares += x*x - old*old
}

func (g *gaps) distribution() (mean, deviation float64) {
	n := float64(max(minGaps, len(g.excess.values)))
	x := g.sum / n
	return 1 + x, math.Sqrt(max(minDeviation*minDeviation, g.squares/n-x*x))
}

// phiAt returns the suspicion level (phi) when the wait for an ack is z standard deviations longer
// than the mean.
func phiAt(z float64) float64 { return min(swim.MaxPhi, math.Log10(2/math.Erfc(z/math.Sqrt2))) }

// deviationsFor is the inverse of phiAt. It uses bisection, because math.Erfcinv returns infinity
// for a phi above 16.
func deviationsFor(phi float64) float64 {
	lo, hi := 0.0, 40.0
	for hi-lo > 1e-6 {
		if z := (lo + hi) / 2; phiAt(z) < phi {
			lo = z
		} else {
			hi = z
		}
	}
	return hi
}
