package swim

import (
	"cmp"
	"math"
	"math/rand/v2"
	"time"
)

// scaleUnit turns the factor for the cluster's size into an integer that keeps three decimals.
const scaleUnit = 1000

// SuspicionTimes returns, for a cluster of n members, the number of confirmations wanted and the
// shortest and the longest suspicion timeout. The shortest grows with log10(n), as does the time
// that gossip needs to reach all members, so that a refutation can arrive (SWIM, section 4.2). A
// node that does not probe still receives suspect messages, and uses the default ProbeInterval for
// them.
//
// The comment of Config.SuspicionMult repeats the formula. The shell limits the settings so that
// the product cannot overflow.
func (p *Params) SuspicionTimes(n int) (k int, shortest, longest time.Duration) {
	k = p.SuspicionMult - 2
	if n-2 < k || k < 0 {
		k = 0
	}
	probeInterval := p.ProbeInterval
	if probeInterval <= 0 {
		probeInterval = time.Second
	}
	scale := math.Max(1, math.Log10(math.Max(1, float64(n))))
	shortest = time.Duration(p.SuspicionMult) * time.Duration(scale*scaleUnit) * probeInterval / scaleUnit
	return k, shortest, time.Duration(p.SuspicionMaxMult) * shortest
}

// CanConfirm reports whether a cluster with live alive or suspect members is large enough to
// confirm a suspicion. live includes the suspect and the member that suspects it.
func (p *Params) CanConfirm(live int) bool {
	k, _, _ := p.SuspicionTimes(live)
	return k > 0
}

// ShortestSuspicion returns the shortest timeout of SuspicionTimes. The rules for isolation and for
// process pauses use it too.
func (p *Params) ShortestSuspicion(n int) time.Duration {
	_, shortest, _ := p.SuspicionTimes(n)
	return shortest
}

// Confirmations describes how a suspicion timeout among n members shrinks. After k confirmations it
// is shortest, and after k+extra it is capped. capped is 0 if there is no cap (cappedSize). If k is
// above 0, PauseTolerance also limits shortest.
func (p *Params) Confirmations(n int) (k int, shortest time.Duration, extra int, capped time.Duration) {
	k, shortest, _ = p.SuspicionTimes(n)
	if !p.Has(MechConfirmations) {
		k = 0
	}
	if p.PauseTolerance > 0 && k > 0 {
		shortest = min(shortest, p.PauseTolerance)
	}
	if _, limit, _ := p.SuspicionTimes(cappedSize); limit < shortest && k > 0 && p.Has(MechCappedSuspicion) {
		capped = limit
		for size := 10 * cappedSize; size <= n; size *= 10 {
			extra++
		}
	}
	return k, shortest, extra, capped
}

// ConfirmedSuspicion returns how long a suspicion with all its confirmations lasts among n members.
func (p *Params) ConfirmedSuspicion(n int) time.Duration {
	_, shortest, _, capped := p.Confirmations(n)
	return cmp.Or(capped, shortest)
}

// cappedSize is the number of members above which the timeout of a confirmed suspicion stops
// growing. SWIM lets it grow because updates need more intervals in a larger cluster, but here a
// refutation reaches everybody within a fraction of an interval. A larger cluster does have more
// members that could be suspected wrongly, so each factor of ten requires one more confirmation.
const cappedSize = 100

// crashCheckIntervals is how many ProbeIntervals a member may stay silent after its crash-detection
// connections have broken.
const crashCheckIntervals = 2

// CrashCheckTime returns how long a crash check (the pings after a crash-detection connection has
// broken) lasts if the member stays silent. It leaves time for the ack to a ping that is sent at
// the end of RestartTolerance.
func (p *Params) CrashCheckTime() time.Duration {
	return max(crashCheckIntervals*p.ProbeInterval, p.RestartTolerance+p.ProbeTimeout)
}

// ackTimeoutDivisor sets the lower limit of the ack timeout, ProbeTimeout/ackTimeoutDivisor. There
// is a limit because garbage collection or a busy scheduler at the target is not a failure.
const ackTimeoutDivisor = 5

func (p *Params) ShortestAckTimeout() time.Duration { return p.ProbeTimeout / ackTimeoutDivisor }

func MaxTime(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}

// RandomUpTo returns a random duration below d, or 0.
func RandomUpTo(rng *rand.Rand, d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	return time.Duration(rng.Int64N(int64(d)))
}
