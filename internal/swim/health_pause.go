package swim

import "time"

// A process does not run during a garbage collection, after SIGSTOP, on a suspended
// machine, or while other processes use all processors. When it runs again, its deadlines
// have passed, and the answers of other members still wait to be read. So silence during
// a pause says nothing about the others.

// A deadline that is handled more than ProbeTimeout late is a pause, if that is longer
// than pauseFloor. A busy machine delays every process by some milliseconds. Tests set
// intervals that are shorter than that, and must still notice crashes.
const pauseFloor = 50 * time.Millisecond

// checkPause notices that this process was not running when its earliest deadline came,
// and gives the other members that time back.
func (c *Core) checkPause(now time.Time) {
	due := c.timers.Next()
	if due.IsZero() || !c.p.has(mechPauseCheck) {
		return
	}
	late := now.Sub(due)
	if late <= max(c.p.ProbeTimeout, pauseFloor) {
		return
	}
	c.trace(TraceEvent{Kind: TracePaused, D: late})
	c.adjustHealth(1)
	c.hearing.lastAnswer = c.hearing.lastAnswer.Add(late) // the pause is no silence of the others
	c.noteLag(late)
	c.hearing.pace.paused = true
	c.giveBack(now, late)
	c.hearing.pace.resume()
	// In the time of one probe and one suspicion, the others may have declared this node
	// dead. A push/pull shows it, and lets this node refute.
	if late > c.p.ProbeInterval+c.shortestSuspicion() && c.pushPullTimer.Scheduled() {
		c.pushPullAt(now, now)
	}
}

// giveBack makes up for the time lost, in which this node did not run or received nothing. That time must not
// count against other members. So probes in flight begin anew, and suspicions are put off, because refutations
// may still arrive. Alarms end.
func (c *Core) giveBack(now time.Time, lost time.Duration) {
	c.endAlarms()
	for _, m := range c.table.all {
		r := m.details()
		if r.probe != nil || r.suspicion != nil {
			c.note(now, m, Evidence{Kind: EvidencePaused, D: lost})
		}
		if p := r.probe; p != nil {
			c.hearing.pace.giveUp(p)
			c.endProbe(now, p, 0)
			if !m.gone() {
				c.startProbe(now, m)
			}
		}
		if f := r.departure; f != nil {
			f.expires = now.Add(c.p.ProbeTimeout)
			c.timers.Set(now, &f.timer, f.expires)
		}
		switch sp := r.suspicion; {
		case sp == nil:
		case sp.look != nil:
			c.timers.Set(now, &sp.timer, sp.putOff(now, sp.timer.At(), lost))
		default:
			// Confirmations can still shorten the suspicion, but not below the time that is given back.
			listens := now.Add(min(lost, sp.min))
			if end := sp.putOff(now, sp.deadline(), lost); end.Before(listens) {
				listens = end
			}
			sp.notBefore = maxTime(sp.notBefore, listens)
			c.awaitEnd(now, m)
		}
	}
}
