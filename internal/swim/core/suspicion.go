package core

import (
	"math"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
)

// suspicion is an accusation that a member has to refute in time. The timeout depends on
// how many other members confirm the accusation (Lifeguard, section IV-B: LHA-Suspicion):
//
//	max ┤●
//	    │  ╲           each further confirmation counts for less:
//	    │    ●         timeout = max - (max-min) · log(c+1)/log(k+1)
//	min ┤       ╲●────
//	    └─┬───┬───┬──► c confirmations
//	      0   1   k
//
// min grows with the cluster. In a large one, further confirmations bring the timeout down to
// that of cappedSize members.
type suspicion struct {
	timer deadline.Item[timerHandler] // see setSuspicionTimer and suspicionTimer.onTimer

	// The accusers.
	accuser      string   // the first one; empty if a push/pull brought the accusation
	ownProbe     bool     // the suspicion began with a failed probe of this node
	confirmers   []string // the members that confirmed, at most k+extra
	declaredDead bool     // another member declared the accused dead
	declaredBy   string   // the name of that member; may be empty

	// The timeout.
	start         time.Time // when the timeout began
	min, max      time.Duration
	k             int           // confirmations that shorten the timeout to min
	extra         int           // further confirmations that shorten it to capped
	capped        time.Duration // 0: min is the shortest
	notAfter      time.Time     // zero, or the end that a deathCheck has set
	notBefore     time.Time     // the suspicion does not end before this time: see extensions
	extensionLeft time.Duration // by how much it may still be put off

	// Pings to the accused: see remind and finalProbe.
	remindAt   time.Time
	finalProbe *finalProbe // in progress, or nil
	check      *deathCheck // in progress, or nil
	answered   time.Time   // when the accused last answered a probe of this node
	spared     int         // how often an answer has put off the end

	// Signs of a crash: see crashCheck.
	witnesses     []string  // the accusers that are witnesses
	witnessedAt   time.Time // when there were witnessesNeeded of them, or zero
	requestDeadAt time.Time // when to ask for their verdict, or zero
	refused       bool      // the port of the accused has refused a stream of this node
}

// newSuspicion returns a suspicion in a list of n members, of which live are alive or suspect.
func newSuspicion(p *swim.Params, now time.Time, accuser string, n, live int) *suspicion {
	_, shortest, longest := p.SuspicionTimes(n)
	sp := &suspicion{start: now, accuser: accuser, min: shortest, max: longest, remindAt: now.Add(shortest)}
	if p.CanConfirm(live) {
		sp.k, sp.min, sp.extra, sp.capped = p.Confirmations(n)
	}
	sp.extensionLeft = maxExtensions * sp.min
	return sp
}

// refutationsMayBeLate reports whether refutations may be late: more than one member in a hundred is
// suspect, or gossip is behind. Then no suspicion is capped.
func (c *Core) refutationsMayBeLate() bool {
	return 100*c.table.Count(swim.Suspect) > c.table.Len() || c.gossipIsBehind()
}

// mayRemind reports whether the accused gets reminders: only if it also gets a final probe.
func (s *suspicion) mayRemind(p *swim.Params) bool {
	return p.Has(swim.MechRemind) && p.ProbeInterval > 0 && s.allowsFinalProbe(p)
}

// remind sends m the accusation with a ping, because its suspicion has outlasted the shortest
// timeout without enough confirmations. Probably m has refuted, and this node has missed every
// copy. The ack brings the refutation. This node reminds one member in each ProbeInterval.
func (c *Core) remind(now time.Time, m *member) {
	detailsOf(m).suspicion.remindAt = now.Add(remindIntervals * c.p.ProbeInterval)
	if now.Sub(c.reminded) >= c.p.ProbeInterval && detailsOf(m).probe == nil {
		c.reminded = now
		c.pingSuspect(m, c.pings.newSeq())
	}
}

// remindIntervals is the number of ProbeIntervals between two reminders of one member. At 30 %
// loss half of them fail, and a suspicion among 64 members has time for 18.
const remindIntervals = 2

// maxExtensions limits by how much a suspicion can be put off in all, in shortest timeouts.
// Without it, a node that hears one stray packet now and then would never notice that all
// others have crashed. A leave message is put off that many times.
const maxExtensions = 2

// extend returns the new end of a suspicion that was to end at the time end. This node
// could not hear a refutation for the time lost, so it keeps listening for as long, but
// no longer than the shortest timeout.
func (s *suspicion) extend(now, end time.Time, lost time.Duration) time.Time {
	end = swim.MaxTime(now, end)
	more := min(now.Add(min(lost, s.min)).Sub(end), s.extensionLeft)
	if more <= 0 {
		return end
	}
	s.extensionLeft -= more
	return end.Add(more)
}

// confirm counts an accusation by another member. It returns false if that changes
// nothing: the member was counted before, or there are enough confirmations.
func (s *suspicion) confirm(from string) bool {
	if len(s.confirmers) >= s.k+s.extra || s.suspectedBy(from) {
		return false
	}
	s.confirmers = append(s.confirmers, from)
	return true
}

// suspectedBy reports whether a member is the accuser or one of those that confirmed.
func (s *suspicion) suspectedBy(from string) bool {
	return from == s.accuser || slices.Contains(s.confirmers, from)
}

// deadline returns when the accused is declared dead unless it refutes. Confirmations
// only move it closer.
func (s *suspicion) deadline() time.Time {
	end := s.start.Add(s.timeout())
	if !s.notAfter.IsZero() && s.notAfter.Before(end) {
		end = s.notAfter
	}
	return swim.MaxTime(end, s.notBefore)
}

// timeLeft returns how long the accused still has to refute, for its evidence.
func (s *suspicion) timeLeft(now time.Time) time.Duration {
	end := s.deadline()
	if s.finalProbe != nil { // confirmations do not move the end of a final probe
		end = s.timer.At()
	}
	return max(0, end.Sub(now))
}

// timeout returns how long the suspicion lasts with the present confirmations.
func (s *suspicion) timeout() time.Duration {
	if s.k < 1 {
		return s.min
	}
	if s.capped > 0 && len(s.confirmers) == s.k+s.extra {
		return s.capped
	}
	lo := s.min.Seconds()
	hi := s.max.Seconds()
	share := math.Log(float64(len(s.confirmers))+1) / math.Log(float64(s.k)+1)
	timeout := time.Duration(math.Floor(1000*(hi-share*(hi-lo)))) * time.Millisecond
	return max(timeout, s.min)
}

// setSuspicionTimer sets the timer of m's suspicion: to the next reminder, the final probe or the end.
func (c *Core) setSuspicionTimer(now time.Time, m *member) {
	sp := detailsOf(m).suspicion
	if sp.suspectedBy(c.p.Name) && c.claims.of(m) != nil && sp.max > c.p.ShortestSuspicion(c.table.Len()) {
		// The others may know the member at its new address already, and then none of them confirms.
		sp.max = c.p.ShortestSuspicion(c.table.Len())
	}
	due := c.finalProbeDue(m)
	if sp.mayRemind(&c.p) && sp.remindAt.Before(due) {
		due = sp.remindAt
	}
	if !sp.requestDeadAt.IsZero() && sp.requestDeadAt.Before(due) {
		due = sp.requestDeadAt
	}
	c.timers.Set(now, &sp.timer, due)
}

// suspicionTimer handles the timer of a suspect.
type suspicionTimer struct{ member *member }

// onTimer reminds the suspect, starts its final probe or, after that, declares it dead.
func (t suspicionTimer) onTimer(c *Core, now time.Time) {
	m := t.member
	sp := detailsOf(m).suspicion
	if f := detailsOf(m).leaveCheck; f != nil {
		// The leave check decides, because m may not have been asked yet. Its end removes this
		// timer.
		c.timers.Set(now, &sp.timer, swim.MaxTime(now, f.expires).Add(maxLeaveCheckTime))
		return
	}
	if c.health.WithinIsolationTimeout(now) && c.claims.of(m) == nil {
		c.timers.Set(now, &sp.timer, now.Add(max(c.p.ProbeInterval, c.p.ProbeTimeout)))
		return
	}
	if sp.finalProbe == nil {
		if waits := sp.runDueStep(c, now, m); waits {
			return
		}
	}
	if left := sp.maxDeadline(c).Sub(now); left > 0 && c.health.CPUStarved() && !sp.refused {
		sp.extendWhileCPUStarved(c, now, m, left)
		return
	}
	c.declareDead(now, m, sp.declaredDead && sp.refused && len(sp.witnesses) > 0)
}

// runDueStep takes the step that is due while no final probe of m runs: a reminder, the start of
// that probe, or the last ping of an unheard member. It reports whether the verdict must wait.
func (s *suspicion) runDueStep(c *Core, now time.Time, m *member) (waits bool) {
	if s.capped > 0 && c.refutationsMayBeLate() {
		s.capped = 0
	}
	if now.Before(c.finalProbeDue(m)) {
		if !s.requestDeadAt.IsZero() && !now.Before(s.requestDeadAt) {
			c.requestDeadMsg(now, m)
		}
		if s.mayRemind(&c.p) && !now.Before(s.remindAt) {
			c.remind(now, m)
		}
		c.setSuspicionTimer(now, m)
		return true
	}
	if c.spareIfAnswered(now, m) || c.startFinalProbe(now, m) {
		return true
	}
	if detailsOf(m).unverified && c.mayPingUnverified(now, m) {
		c.pingSuspect(m, c.pings.newSeq()) // only a refutation counts, not the ack
		s.notBefore = now.Add(c.p.ProbeTimeout)
		c.setSuspicionTimer(now, m)
		return true
	}
	return false
}

// maxDeadline returns when the longest timeout ends.
func (s *suspicion) maxDeadline(c *Core) time.Time {
	timeout := s.max
	if _, shortest, longest := c.p.SuspicionTimes(c.table.Len()); timeout > shortest {
		timeout = max(timeout, longest) // in a mass start, the table has grown since the accusation
	}
	return s.start.Add(timeout)
}

// extendWhileCPUStarved puts the verdict on m off, by left at most, because the refutation may wait in a
// queue. The members that confirmed may be starved too, so only the longest timeout binds.
func (s *suspicion) extendWhileCPUStarved(c *Core, now time.Time, m *member, left time.Duration) {
	if s.finalProbe != nil && s.declaredDead { // the verdict comes only once, so its final probe must go on
		c.timers.Set(now, &s.timer, now.Add(min(left, c.p.ProbeInterval)))
		s.finalProbe.pingOverStream(c, now, now.Add(min(left, s.min)), s.finalProbe) // a refusal ends the wait
		return
	}
	if s.finalProbe != nil {
		s.finalProbe.end(c)
	}
	s.notBefore = now.Add(min(left, s.min))
	c.setSuspicionTimer(now, m)
}

// inSecondQuarter reports whether the second quarter of the shortest timeout is running.
func (s *suspicion) inSecondQuarter(now time.Time) bool {
	return now.Sub(s.start) >= s.min/4 && now.Sub(s.start) < s.min/2
}

// forwardFailures tells the next alive member in the order of ranks the recent accusations and verdicts, while a tenth of the
// members are accused. Gossip misses a node now and then, because much of it goes to members that have failed. That node
// would report the death most of a suspicion later than the others. But each living member is the next one of another.
//
// An accusation goes out in the second quarter of the shortest timeout. By then the failed members are known, and
// earliestRemoteDead will still end soon after the verdict. forwardFailures sends no more than one round of gossip.
// With repairs of the list alone, 3 of the 40 runs in TestAblation need over 12 s, instead of none.
func (c *Core) forwardFailures(now time.Time) {
	t := &c.table
	many := t.Count(swim.Suspect)+t.Count(swim.Dead) >= max(gossip.ManySuspects, t.Len()/10)
	unsure := c.health.RecentRefutation(now) || c.health.Overloaded() || c.health.RecentlyIsolated()
	enabled := c.p.Has(swim.MechPassOn) && c.followsPattern() && c.p.GossipInterval > 0
	if !many || unsure || !enabled {
		return
	}
	next := t.After(c.self, 1)
	first := len(c.fx.Datagrams)
	for next != c.self && !c.isUsablePeer(now, next) {
		next = t.After(next, 1)
	}
	for _, m := range t.All() {
		var buf []byte
		switch sp := detailsOf(m).suspicion; {
		case next == c.self || len(c.fx.Datagrams)-first >= c.p.GossipNodes:
			return
		case sp != nil && sp.accuser != "" && sp.inSecondQuarter(now):
			buf = appendSuspect(c.fx.Buf, m, sp.accuser)
		case m.State() == swim.Dead && t.StateAge(now, m) < c.p.ProbeInterval:
			buf = appendDead(c.fx.Buf, m, c.p.Name)
		default:
			continue
		}
		if len(c.fx.Datagrams) == first {
			c.sendTo(next, buf)
		} else {
			c.attachOrSend(next, buf)
		}
	}
}
