package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/wire"
)

// A broken wire starts a crash check: this node checks the member again and again, with pauses that
// double. If the member's port refuses a stream, or an ack timeout passes in silence, this node is
// a witness. It accuses the member, and tells its own neighbours directly, because they had wires
// to the member too. A witness that knows of a second one declares the member dead:
//
//	wire breaks    6 ms                      100 ms                    2 s
//	├── ping ──────┼── pings and streams ────┼── pings and streams ────┤
//	               refused: witness          refused again: dead
//	                                         silent since: dead at 200 ms
//	                                         silent: witness           still silent: dead
//
// Refusals mean that the process has died. Silence means that its host or its container's network is going
// down too, or that a proxy accepts its streams. A process that is frozen or cut off breaks no wire.
//
// Only witnesses decide this early. The other members hear an ordinary accusation and an ordinary
// verdict, and run their final probe. Any sign of life ends a crash check. An update of metadata is
// no sign of life, because gossip may bring it after the crash: see brokenConnApplies.

const (
	// maxCrashChecks is how many crash checks a node has at the same time. A node that finds this
	// many neighbours gone is probably cut off itself. When a fifth of 1,000 members crash, some
	// survivor needs more than 8 crash checks once in 100 times.
	maxCrashChecks = 16

	// Crash checks declare at most one in crashShare members dead within crashIntervals
	// ProbeIntervals, or two members in a small cluster. If more fail together, a firewall may
	// reject a whole zone. Then suspicions take their ordinary time.
	crashShare     = 4
	crashIntervals = 10

	// A crash check of a silent member lasts Params.CrashCheckTime, but at least crashCheckTimeouts
	// ack timeouts.
	crashCheckTimeouts = 4

	// After maxFalseAlarms within falseAlarmTime, something in the network closes streams. Then
	// silence after a broken wire proves nothing, and only refusals count.
	maxFalseAlarms = 3
	falseAlarmTime = 10 * time.Minute
)

// crashCheck finds out whether a member has crashed. It begins when an idle TCP connection to the
// member breaks without a close notification, or when another crash makes the member a neighbour.
// It sends UDP and TCP pings with pauses that double, and a suspect message if the member refuses
// the connection or stays silent. It ends when the member shows a sign of life, when the crash is
// confirmed and the member is declared dead, when either node leaves, or when its time is up.
// resumeCrashCheck can begin it again.
type crashCheck struct {
	acksOnly
	livenessCheck
	incarnation uint32    // the member's when the crash check began; the accusation names it
	broken      bool      // a wire to the member broke; false if testify started the crash check
	resumed     bool      // resumeCrashCheck has started this crash check
	paused      bool      // see restartCrashChecks
	witness     bool      // this node has accused the member
	refusals    int       // streams that were refused
	tried       time.Time // when the last ping was sent
}

// crashChecks holds the crash checks of a node, and what bounds them.
type crashChecks struct {
	active         []*crashCheck
	falseAt        [maxFalseAlarms]time.Time // the last false alarms, the oldest first
	crashed        map[string]bool           // members that have crashed since crashesFrom
	crashesFrom    time.Time
	suspendedUntil time.Time // until then crash checks declare nobody dead

	// The last accusation by a witness: see answerDeadRequest.
	askedAbout *member
	askedAt    time.Time
}

func (all *crashChecks) about(m *member) *crashCheck {
	for _, a := range all.active {
		if a.member == m {
			return a
		}
	}
	return nil
}

// startCrashCheck begins to check m, which is alive or suspect.
func (c *Core) startCrashCheck(now time.Time, m *member, broken bool) {
	if a := c.crashChecks.about(m); a != nil {
		a.broken = a.broken || broken
		return
	}
	if detailsOf(m).leaveCheck != nil || len(c.crashChecks.active) == maxCrashChecks {
		return
	}
	if broken {
		c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceWireBroken})
	}
	a := &crashCheck{incarnation: m.Incarnation(), broken: broken, tried: now}
	c.crashChecks.active = append(c.crashChecks.active, a)
	a.start(c, now, m, a, broken)
	a.schedule(c, now)
}

// brokenConnApplies reports whether a broken wire to m still counts when an update brings this
// incarnation of m. The wire counts during the crash check and for CrashCheckTime after the verdict, if
// metadata changes can explain the higher incarnation. An incarnation that is PreemptiveRefuteStep or more
// ahead comes from a call-out or a new process, and shows that m lives.
func (c *Core) brokenConnApplies(now time.Time, m *member, incarnation uint32) bool {
	if incarnation <= m.Incarnation() || incarnation-m.Incarnation() >= swim.PreemptiveRefuteStep {
		return false
	}
	if a := c.crashChecks.about(m); a != nil && a.broken {
		return true
	}
	return detailsOf(m).connBroke && c.table.StateAge(now, m) < c.p.CrashCheckTime()
}

// resumeCrashCheck starts a crash check of the new incarnation of m. The evidence against the
// old one does not count, because the update may come from a new process.
func (c *Core) resumeCrashCheck(now time.Time, m *member) {
	if !c.mayAsk(now, m) {
		return
	}
	c.startCrashCheck(now, m, false)
	if a := c.crashChecks.about(m); a != nil {
		a.broken, a.resumed = true, true
	}
}

// expediteMetaChange lets a queued metadata change of m travel like the update about a crash, because a witness has accused an older
// incarnation. Members that have the change ignore the accusation, so the witness needs the change quickly.
func (c *Core) expediteMetaChange(now time.Time, m *member) {
	if m.Update != nil && m.Update.Value.Class == gossip.MetaChange {
		c.pacer.Expedite(c.health.RecentRefutation(now))
		// A push/pull may have raised m.incarnation without bringing the record.
		c.queueUrgent(now, update{Kind: wire.TypeAlive, About: m, Incarnation: m.Update.Value.Incarnation}, 0)
	}
}

// schedule sets the time of the next ping. One is sent when a verdict becomes possible.
func (a *crashCheck) schedule(c *Core, now time.Time) {
	next := a.tried.Add(min(max(a.tried.Sub(a.began), a.earlyStream(c), time.Microsecond), 2*a.timeout))
	due, _ := a.declareDue(&c.p)
	for _, at := range []time.Time{due, due.Add(a.timeout), a.began.Add(c.p.CrashCheckTime())} {
		if at.After(a.tried) && at.Before(next) {
			next = at
		}
	}
	c.timers.Set(now, &a.timer, next)
}

// witnessesNeeded returns how many witnesses a verdict takes: two, or one in a cluster of two.
func (c *Core) witnessesNeeded() int { return min(2, c.table.Live()-1) }

// declareDue returns from when on the crash check may declare the member dead. ok is false while
// witnesses are missing. The last of them must have been known for long enough that the member
// can call out: see recordBrokenConn.
func (a *crashCheck) declareDue(p *swim.Params) (due time.Time, ok bool) {
	sp := detailsOf(a.member).suspicion
	if !a.witness || sp == nil || sp.witnessedAt.IsZero() {
		return time.Time{}, false
	}
	answerDue := a.began.Add(max(a.timeout, p.RestartTolerance))
	refuteDue := sp.witnessedAt.Add(a.refuteTime())
	return swim.MaxTime(answerDue, refuteDue), true
}

// refuteTime returns how long the member has to call out once enough witnesses are known.
func (a *crashCheck) refuteTime() time.Duration { return a.timeout * 3 / 4 }

// onTimer makes this node a witness or ends the crash check if the member has been silent for long
// enough. While the crash check lasts, it pings the member again.
func (a *crashCheck) onTimer(c *Core, now time.Time) {
	silent := now.Sub(a.began)
	silenceMisleads := a.paused || c.health.CPUStarved() || c.crashChecks.tooManyFalseAlarms(now)
	silenceIsEvidence := a.refusals > 0 || !silenceMisleads
	if silent >= max(c.p.CrashCheckTime(), crashCheckTimeouts*a.timeout) || c.health.WithinIsolationTimeout(now) {
		if !silenceIsEvidence || !a.declareCrashed(c, now) {
			c.endCrashCheck(a.member)
		}
		return
	}
	// The ping at the time of the verdict has had its timeout, and no stream was refused since.
	if due, _ := a.declareDue(&c.p); a.refusals > 0 && now.Sub(due) >= a.timeout && a.declareCrashed(c, now) {
		return
	}
	grace := c.health.Grace(now.Sub(a.timer.At())) // if this process runs late, the ack is probably late too
	if silenceIsEvidence && silent >= a.timeout+grace {
		a.becomeWitness(c, now)
	}
	a.tried = now
	c.pingSuspect(a.member, a.seq)
	a.pingOverStream(c, now, now.Add(2*a.timeout), a)
	a.schedule(c, now)
}

// becomeWitness makes this node a witness, unless it is one. The member's wires have gone with it. So this node also
// checks its new neighbour, because all other neighbours of that member may have crashed together.
func (a *crashCheck) becomeWitness(c *Core, now time.Time) {
	if a.witness {
		return
	}
	a.witness = true
	m := a.member
	c.suspect(now, m, suspectMsg{incarnation: a.incarnation, from: c.p.Name, witness: true})
	near, beyond := c.survivingNeighbours(now)
	report := wire.Suspect{Incarnation: a.incarnation, Node: wire.Bytes(m.Name()), From: wire.Bytes(c.p.Name), Ended: true}
	for _, to := range append(near, beyond...) {
		c.sendTo(to, report.Append(c.fx.Buf))
	}
	if c.p.Has(swim.MechLookAround) {
		for _, next := range beyond {
			c.startCrashCheck(now, next, false)
		}
	}
}

// survivingNeighbours returns the neighbours that this node would have without the members that its
// crash checks have accused. near are its neighbours already; beyond would take the empty places.
func (c *Core) survivingNeighbours(now time.Time) (near, beyond []*member) {
	for _, direction := range []int{following, preceding} {
		found := 0
		for i, m := range c.neighbours(nil, now, direction, c.p.Wires+maxCrashChecks) {
			a := c.crashChecks.about(m)
			witnessed := a != nil && a.witness
			if witnessed || found == c.p.Wires {
				continue
			}
			found++
			if i >= c.p.Wires {
				beyond = append(beyond, m)
			} else if !slices.Contains(near, m) {
				near = append(near, m)
			}
		}
	}
	// In a small cluster the two directions meet.
	return near, slices.DeleteFunc(beyond, func(m *member) bool { return slices.Contains(near, m) })
}

// addWitness records that an accuser of the suspect m is a witness.
func (c *Core) addWitness(now time.Time, m *member, from string) {
	sp := detailsOf(m).suspicion
	if len(sp.witnesses) == 2*swim.MaxWires || slices.Contains(sp.witnesses, from) {
		return
	}
	sp.witnesses = append(sp.witnesses, from)
	c.markWitness(now, m, from)
	c.shortenFinalProbe(now, sp)
	if sp.witnessedAt.IsZero() && len(sp.witnesses) >= c.witnessesNeeded() {
		sp.witnessedAt = now
	}
	a := c.crashChecks.about(m)
	if a != nil {
		a.schedule(c, now)
	}
	// Without a broken wire of its own, this node may depend on another's verdict: see declareCrashed.
	ownConnBroke := a != nil && a.broken
	awaitsFinalProbe := sp.finalProbe == nil && sp.allowsFinalProbe(&c.p)
	if !ownConnBroke && len(sp.witnesses) == 1 && awaitsFinalProbe {
		sp.requestDeadAt = now.Add(max(c.finalProbeTimeout(m), c.p.RestartTolerance) + c.ackTimeout(m)/2)
		c.setSuspicionTimer(now, m)
	}
}

// requestDeadMsg asks some members whether m is dead, because a witness has accused m and the
// verdict is overdue. When many members crash together, gossip misses a node now and then. The
// question is the witness's accusation with a ping behind it, and the ack brings the verdict.
// A repair of the list would come too late for the 0.2 s of TestMissedVerdictIsAskedFor.
//
// A process that runs late asks only when it is on time again. The verdict is probably just as late, and if all
// members of a busy cluster asked about each crash, the questions would cost more than the gossip.
func (c *Core) requestDeadMsg(now time.Time, m *member) {
	sp := detailsOf(m).suspicion
	if grace := c.health.Grace(now.Sub(sp.requestDeadAt)); grace > 0 {
		sp.requestDeadAt = now.Add(grace)
		return
	}
	sp.requestDeadAt = time.Time{}
	question := wire.Suspect{Incarnation: m.Incarnation(), Node: wire.Bytes(m.Name()), From: wire.Bytes(sp.witnesses[0]), Ended: true}
	for _, to := range c.table.Pick(deadMsgRequests, c.rng, func(o *member) bool { return o.Record().AcceptsWires() && c.isUsablePeer(now, o) }) {
		c.sendWithPing(to, question.Append(c.fx.Buf), c.pings.newSeq())
	}
}

// deadMsgRequests is how many members requestDeadMsg asks. One of them may have missed the verdict too.
const deadMsgRequests = 2

// answerDeadRequest adds a verdict to an ack if the packet of the ping has asked for one.
func (c *Core) answerDeadRequest(now time.Time, to *member) {
	m := c.crashChecks.askedAbout
	c.crashChecks.askedAbout = nil
	if m != nil && c.crashChecks.askedAt.Equal(now) && m.State() == swim.Dead {
		c.attachOrSend(to, appendDead(c.fx.Buf, m, c.p.Name))
	}
}

// declareCrashed declares the member dead if the crash check may, and reports whether it did.
func (a *crashCheck) declareCrashed(c *Core, now time.Time) bool {
	if due, ok := a.declareDue(&c.p); !ok || now.Before(due) {
		return false
	}
	if c.health.WithinIsolationTimeout(now) || c.tooManyCrashes(now, a.member) {
		return false
	}
	if !a.broken && c.hasAliveNeighbour(now, a.member) {
		return false // only the neighbour can tell a crash from a pause or a close notification
	}
	detailsOf(a.member).suspicion.refused = a.refusals > 0
	c.declareDead(now, a.member, true)
	return true
}

// tooManyCrashes reports whether more members seem to crash together than crash checks may declare
// dead. The suspect m counts once, however often it has crashed.
func (c *Core) tooManyCrashes(now time.Time, m *member) bool {
	all := &c.crashChecks
	recent := all.recentCrashes(&c.p, now)
	failing := c.table.Count(swim.Suspect) + len(recent)
	if recent[m.Name()] {
		failing--
	}
	if now.After(all.suspendedUntil) && (len(all.active) == maxCrashChecks || failing > max(2, c.table.Len()/crashShare)) {
		all.suspendedUntil = now.Add(crashIntervals * c.p.ProbeInterval)
		c.trace(swim.TraceEvent{Kind: swim.TraceManyCrashes, N: failing})
	}
	return !now.After(all.suspendedUntil)
}

func (all *crashChecks) recentCrashes(p *swim.Params, now time.Time) map[string]bool {
	if now.Sub(all.crashesFrom) > crashIntervals*p.ProbeInterval {
		return nil
	}
	return all.crashed
}

// reportCrash counts and explains the crash of m, which is about to be declared dead.
func (c *Core) reportCrash(now time.Time, m *member) {
	if c.crashChecks.recentCrashes(&c.p, now) == nil {
		c.crashChecks.crashed, c.crashChecks.crashesFrom = map[string]bool{}, now
	}
	c.crashChecks.crashed[m.Name()] = true
	sp := detailsOf(m).suspicion
	seen := len(sp.witnesses)
	if !slices.Contains(sp.witnesses, c.p.Name) {
		seen++ // in its final probe
	}
	evidence, trace := swim.EvidenceVanished, swim.TraceVanished
	if sp.refused {
		evidence, trace = swim.EvidenceRefused, swim.TraceRefused
	}
	c.recordEvidence(now, m, swim.Evidence{Kind: evidence, N: seen})
	c.trace(swim.TraceEvent{Kind: trace, Node: m.Name(), N: seen})
}

// signOfLife ends the crash check of m, because m has sent a ping or answered a probe. At the
// beginning of the crash check that does not count: the packet may be older than the crash.
func (c *Core) signOfLife(now time.Time, m *member) {
	if a := c.crashChecks.about(m); a != nil && now.Sub(a.began) > a.timeout/2 {
		a.onAck(c, now, nil)
	}
}

// onAck ends a crash check because the member lives. The crash check does not count as false after
// a refusal, a pause, or if it was resumed, because then a new process has probably started.
func (a *crashCheck) onAck(c *Core, now time.Time, _ *swim.Message) {
	c.endCrashCheck(a.member)
	if !a.broken {
		return
	}
	c.recordEvidence(now, a.member, swim.Evidence{Kind: swim.EvidenceAck, D: now.Sub(a.began)})
	if a.refusals > 0 || a.resumed || a.paused {
		return
	}
	at := c.crashChecks.falseAt[:]
	at[copy(at, at[1:])] = now
	c.trace(swim.TraceEvent{Kind: swim.TraceFalseAlarm, Node: a.member.Name()})
	if c.crashChecks.tooManyFalseAlarms(now) {
		c.trace(swim.TraceEvent{Kind: swim.TraceWiresReset})
	}
}

// tooManyFalseAlarms reports whether there have been too many false alarms lately.
func (all *crashChecks) tooManyFalseAlarms(now time.Time) bool {
	return now.Sub(all.falseAt[0]) < falseAlarmTime
}

// endCrashCheck ends the crash check of m, if there is one. A suspicion that it has caused goes on.
func (c *Core) endCrashCheck(m *member) {
	if a := c.crashChecks.about(m); a != nil {
		c.end(&a.ping, a)
		c.crashChecks.active = slices.DeleteFunc(c.crashChecks.active, func(other *crashCheck) bool { return other == a })
	}
}

// restartCrashChecks follows a pause of this process. Without crash checks, a crash that makes all
// members busy would wait for the suspicion timeout. But only refusals after the pause count
// towards a verdict, because a new process may have started, and whatever has paused this process
// may keep the member silent. A crash check that has accused nobody ends with its second pause.
func (c *Core) restartCrashChecks(now time.Time) {
	for _, a := range slices.Clone(c.crashChecks.active) {
		if a.paused && !a.witness {
			c.endCrashCheck(a.member)
			continue
		}
		c.end(&a.ping, a)
		a.refusals = 0
		a.paused = true
		a.tried = now
		a.start(c, now, a.member, a, a.broken)
		a.schedule(c, now)
	}
}

func (c *Core) endCrashChecks() {
	for len(c.crashChecks.active) > 0 {
		c.endCrashCheck(c.crashChecks.active[0].member)
	}
}

// onDialed ends the crash check if the member has answered. A refusal is evidence of the crash.
func (a *crashCheck) onDialed(c *Core, now time.Time, result dialResult) {
	switch result {
	case dialOK:
		a.onAck(c, now, nil)
		// The stream was answered and the packet was not, so a firewall may reject this node. The
		// wire counts twice, because a member that looks around can be the second witness.
		if a.broken && a.refusals == 0 {
			c.recordBrokenConn(now, a.member)
		}
	case dialRefused:
		a.becomeWitness(c, now)
		a.refusals++
		if a.refusals > 1 {
			a.declareCrashed(c, now)
		}
	}
}

func (a *crashCheck) count(*waits, uint32) {}
