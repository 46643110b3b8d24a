package health

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// When the members of a host lack processor time, or a link is full, all acks come late. A late probe costs
// seven times the packets of another one, and a stream, and a failed one causes gossip. That would make the next
// acks later still, and the overload would never end. So probes follow the pace of the acks:
//
//   - An ack is not late before one and a half times the recent round trips: the patience.
//   - A round starts no probe while that of the last round waits for an ack which is not late yet.
//   - If the patience exceeds ProbeInterval, the node backs off: probes are further apart, and helpers and
//     looks get more time.
//   - Three timely acks in a row end all of that: see ObserveAck.
//
//	rounds   │     │     │     │     │     │
//	probes   ├──────ack  ├─────────ack     ├─ack
//
// So an overloaded node sends less than an idle one. The smoothed round trips are of no use here: that of one
// member is minutes old in a large cluster, and that of all members follows too slowly.

// overload is what the last probes have shown about the speed of acks.
type overload struct {
	lag        time.Duration // the recent round trips: see ObserveLag
	maxBackOff time.Duration // the highest BackOff so far; for the checks of simulations

	samples uint8 // calls of ObserveLag, firstSamples at most
	paused  bool  // this process has paused, and has not recovered yet: see Starved

	// The round trips of the last direct acks, the newest first. acks says how many came after the last pause.
	recent [recoveryAcks]time.Duration
	acks   uint8

	pauses    uint8     // since the last answer to a probe, however late: see ProbeRestartsExhausted
	backedOff bool      // see TakeRecovery
	lowered   time.Time // see ObserveNoAck

	// The last probes that have ended without any answer, the oldest first. If their acks still come, round
	// trips take longer than probes last, and nothing else would show that.
	unanswered [maxLag]sentPing
}

type sentPing struct {
	seq  uint32 // 0: none
	sent time.Time
}

const (
	maxLag       = 6  // bounds pace.lag, in ProbeIntervals
	firstSamples = 10 // probes that a node needs to tell a slow link from a lack of processor time
	recoveryAcks = 3  // see ObserveAck
	maxRestarts  = 8  // see ProbeRestartsExhausted
	skipCycle    = 3  // see SkipsRound

	lagFallDivisor = 4 // one sample lowers the lag by this part of it at most: see ObserveLag
	suspectSlowing = 4 // the lag falls this many times slower while a member is suspect
	indirectSteps  = 4 // the steps of an ack through a helper: see Grace
)

// ObserveLag notes how long an ack has taken, or this process has not run; d is 0 for a probe without an ack. The lag falls by
// a quarter at most, because a starved process serves some packets at once. While a member is suspect, it falls by a
// sixteenth, because then the overload may go on for others. It rises in bounded steps, so that one long pause delays few probes.
func (h *Health) ObserveLag(d time.Duration) {
	lag := h.overload.lag
	fall := lag / lagFallDivisor
	if h.table.Count(swim.Suspect) > 0 {
		fall /= suspectSlowing
	}
	h.overload.lag = min(max(d, lag-fall), 2*lag+h.p.ProbeInterval, maxLag*h.p.ProbeInterval)
	h.overload.samples = min(h.overload.samples+1, firstSamples)
	h.overload.maxBackOff = max(h.overload.maxBackOff, h.BackOff())
	h.overload.backedOff = h.overload.backedOff || h.BackOff() > 0
}

// ObserveAck notes the round trip of a direct ack. expected says that its sender usually takes as long. Such an ack does not
// raise the lag, because one distant member is no overload, and must not delay the probes of the others.
//
// An overload ends with recoveryAcks timely acks in a row, without a pause between them.
// The gradual fall of ObserveLag alone would take minutes, because a node with a long lag probes rarely.
func (h *Health) ObserveAck(rtt time.Duration, expected bool) {
	p := &h.overload
	if expected {
		rtt = min(rtt, p.lag)
	}
	h.ObserveLag(rtt)
	copy(p.recent[1:], p.recent[:])
	p.recent[0] = rtt
	p.acks = min(p.acks+1, recoveryAcks)
	p.pauses = 0
	if p.acks < recoveryAcks {
		return
	}
	slowest := slices.Max(p.recent[:])
	if slowest <= h.timelyLag() {
		p.lag = min(p.lag, h.timelyLag())
		p.paused = false
	}
}

// TakeRecovery reports, once, that BackOff has fallen to 0.
func (h *Health) TakeRecovery() bool {
	recovered := h.overload.backedOff && h.BackOff() == 0
	if recovered {
		h.overload.backedOff = false
	}
	return recovered
}

// ProbeRestartsExhausted reports whether probes have begun anew after so many pauses, without any answer, that they must now run
// to their end. Otherwise a process that keeps pausing would never accuse a silent member.
func (h *Health) ProbeRestartsExhausted() bool { return h.overload.pauses > maxRestarts }

// ObserveNoAck lowers the lag after a probe without an ack, but only once in each BackOff. Such a probe
// does not show that an overload has ended, so probing more often must not end the protection sooner.
func (h *Health) ObserveNoAck(now time.Time) {
	if now.Sub(h.overload.lowered) >= h.BackOff() {
		h.overload.lowered = now
		h.ObserveLag(0)
	}
}

// timelyLag returns the longest lag that is no overload.
func (h *Health) timelyLag() time.Duration { return h.p.ProbeTimeout * 2 / 3 }

// LagTimeout returns how long any ack may take at present.
func (h *Health) LagTimeout() time.Duration {
	if !h.p.Has(swim.MechAdaptiveTimeout) {
		return 0
	}
	return h.overload.lagTimeout()
}

// lagTimeout returns the recent round trips with a margin of one half.
func (p *overload) lagTimeout() time.Duration { return p.lag * 3 / 2 }

// Overloaded reports whether acks come late at present. Then a node begins no push/pull that only saves time.
func (h *Health) Overloaded() bool { return h.LagTimeout() > h.p.ProbeTimeout }

// CPUStarved reports whether this node lacks processor time: it falls behind, or its health has not recovered from a pause.
// Only answered probes end that state. So a lone node is never starved, and a pause does not count with one other
// member, which may be gone.
func (h *Health) CPUStarved() bool {
	recoversFromPause := h.table.Live() > 2 && h.score > 0 && h.overload.paused
	return recoversFromPause || h.fallsBehind()
}

// fallsBehind reports whether acks come late, and not just because a link is slow: they take two intervals, health is worse
// than one failed probe can make it, or these are the first probes, when the table may be too small for confirmations.
func (h *Health) fallsBehind() bool {
	if h.table.Live() <= 1 || !h.Overloaded() {
		return false
	}
	veryLate := h.overload.lag > 2*h.p.ProbeInterval
	poorHealth := h.score > h.p.IndirectChecks
	firstProbes := h.overload.samples < firstSamples
	return veryLate || poorHealth || firstProbes
}

// SkipsRound reports whether the round that is due starts no probe. A node probes a third as often while its probes
// are in vain, or take the processor time that it needs to catch up.
func (h *Health) SkipsRound(now time.Time) bool {
	return (h.ProbesKeepFailing(now) || h.fallsBehind()) && now.UnixNano()/int64(h.p.ProbeInterval)%skipCycle != 0
}

// BackOff returns twice the time by which the patience exceeds ProbeInterval. It is the least ack timeout,
// and up to LongestProbeGap the least time between two probes.
func (h *Health) BackOff() time.Duration { return 2 * max(0, h.LagTimeout()-h.p.ProbeInterval) }

// LongestProbeGap bounds the time for which the probe of one round holds up those of the next rounds, unless an ack may
// still come. Only probes can show that an overload has ended. The node probes in every second cycle of SkipsRound, and in every cycle after a timely ack.
func (h *Health) LongestProbeGap() time.Duration {
	rounds := time.Duration(2 * skipCycle)
	if h.overload.acks > 0 && h.overload.recent[0] <= h.timelyLag() {
		rounds = skipCycle
	}
	return rounds*h.p.ProbeInterval - h.p.ProbeInterval/2 // rounds are never exactly an interval apart
}

// MaxBackOff returns the highest BackOff so far.
func (h *Health) MaxBackOff() time.Duration { return h.overload.maxBackOff }

// RememberUnacked remembers the first ping of a probe that ends without any answer.
func (h *Health) RememberUnacked(seq uint32, sent time.Time) {
	last := &h.overload.unanswered
	last[copy(last[:], last[1:])] = sentPing{seq, sent}
}

// ObserveUnmatchedAck handles an ack that nothing waits for.
func (h *Health) ObserveUnmatchedAck(received time.Time, seq uint32) {
	for i, ping := range h.overload.unanswered {
		if ping.seq == seq && seq != 0 {
			h.overload.unanswered[i] = sentPing{}
			h.ObserveAck(received.Sub(ping.sent), false)
		}
	}
}

// A process does not run during a garbage collection, after SIGSTOP, on a suspended
// machine, or while other processes use all processors. When it runs again, its deadlines
// have passed, and the answers of other members still wait to be read. So silence during
// a pause says nothing about the others.

// A deadline that is handled more than ProbeTimeout late is a pause, if that is longer
// than pauseFloor. A busy machine delays every process by some milliseconds. Tests set
// intervals that are shorter than that, and must still notice crashes.
const pauseFloor = 50 * time.Millisecond

// IsPause reports whether a deadline that is handled so late shows a pause.
func (h *Health) IsPause(late time.Duration) bool {
	return h.p.Has(swim.MechPauseCheck) && late > max(h.p.ProbeTimeout, pauseFloor)
}

// Grace returns how much longer this process waits for an answer if it handles a timer so late. A throttled process is
// late at each step, although never by a whole pause, and an ack through a helper takes four steps.
// So the result is four times the delay, and four ProbeTimeouts at most.
func (h *Health) Grace(late time.Duration) time.Duration {
	if !h.p.Has(swim.MechPauseCheck) || late <= pauseFloor {
		return 0
	}
	return indirectSteps * min(late, h.p.ProbeTimeout)
}

// Paused notes that this process has not run for d.
func (h *Health) Paused(d time.Duration) {
	h.lastAnswer = h.lastAnswer.Add(d) // the pause is no silence of the others
	h.ObserveLag(d)
	h.overload.paused, h.overload.samples = true, firstSamples // the pause explains the lag
	h.overload.acks = 0
	h.overload.pauses = min(h.overload.pauses+1, maxRestarts+1)
}
