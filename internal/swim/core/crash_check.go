package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file implements fast crash detection, which saves a crashed process from staying listed for
// a whole suspicion timeout. A crash is confirmed in four steps:
//
//   - An idle TCP connection to the member (idle_conn.go) breaks, that is, it closes without a
//     close notification. That alone proves nothing, so this node starts a crash check: it pings
//     the member over UDP and TCP, at intervals that double.
//   - If the member's port refuses a connection, or an ack timeout passes without an answer, this
//     node becomes a witness. It gossips a suspect message with the witness flag. It also sends
//     that message directly to its own neighbours, because some of them had idle connections to the
//     member too.
//   - The witness waits until it knows of a second witness (unless the cluster has only two
//     members), and then gives the member a short time to refute.
//   - If the port still refuses connections, or the member stays silent until the check ends, the
//     witness declares the member dead.
//
// With the LAN defaults, the possible outcomes are:
//
//	connection breaks  6 ms                      100 ms                    2 s
//	├── UDP ping ──────┼── UDP and TCP pings ────┼── UDP and TCP pings ────┤
//	                   refused: witness          refused again: dead
//	                                             silent since: dead at 200 ms
//	                                             silent: witness           still silent: dead
//
// A refusal means that the process has died while its host is up. Silence means that the host or
// the container's network is going down too, or that a proxy accepts the connections. A frozen or
// partitioned process breaks no connection, so only ordinary probes detect it.
//
// Only witnesses decide this early. The other members receive the suspect and dead messages, and
// run their own final probe. An ack, a ping or a refutation from the member ends a crash check. A
// metadata update does not clear the member, because gossip may deliver it after the crash.

const (
	// maxCrashChecks limits how many members are checked for a crash at once. A node that loses
	// connections to this many is probably cut off itself. A limit of 8 would be too low: when a
	// fifth of 1,000 members crash, some survivor needs more in 1 of 100 cases.
	maxCrashChecks = 16

	// Many crashes at once may really be a firewall that rejects a whole zone. So the ordinary
	// suspicion timeout applies while more than 1/crashShare of the members, and more than two, are
	// failing. Failing means suspect, or crashed within crashIntervals probe intervals.
	crashShare     = 4
	crashIntervals = 10

	// A member that may have crashed and stays silent is pinged for Params.CrashCheckTime, but for at
	// least crashCheckTimeouts ack timeouts.
	crashCheckTimeouts = 4

	// A false alarm is an idle connection that breaks although its member still answers. After
	// maxFalseAlarms within falseAlarmTime, this node assumes that the network closes connections.
	// It then accepts only refused connections as proof of a crash, and not silence.
	maxFalseAlarms = 3
	falseAlarmTime = 10 * time.Minute
)

// crashCheck pings one member to find out whether it has crashed. It begins when an idle TCP
// connection to the member breaks. It also begins when the member replaces a crashed one as this
// node's neighbour (a peer for such connections). It ends when the member shows a sign of life or
// is declared dead, when either node leaves, or on a timeout.
type crashCheck struct {
	acksOnly
	livenessCheck
	incarnation uint32    // the member's incarnation when the check began
	broken      bool      // an idle connection to the member broke, before or during this check
	resumed     bool      // the check was started again for a newer incarnation
	paused      bool      // this process was paused during the check
	witness     bool      // this node has found the member unreachable and reported that
	refusals    int       // number of TCP connections that the member's port refused
	tried       time.Time // when the last ping was sent
}

// crashChecks holds the crash checks in progress, and the counters that limit them.
type crashChecks struct {
	active         []*crashCheck
	falseAt        [maxFalseAlarms]time.Time // times of the last false alarms, oldest first
	crashed        map[string]bool           // members that have crashed since crashesFrom
	crashesFrom    time.Time
	suspendedUntil time.Time // until then, the ordinary suspicion timeout applies

	// The member in the last suspect message from a witness, and when that arrived. If the same
	// packet has a ping, its sender is asking whether that member is dead.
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

// startCrashCheck begins to ping m, which is alive or suspect, to find out whether it has crashed.
// broken says that an idle TCP connection to m has broken.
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

// brokenConnApplies reports whether a broken idle connection still suggests that m has crashed,
// although an update brings a higher incarnation of m. A small increase may be a metadata change
// from just before the crash. The answer is then true while m is being checked, and for CrashCheckTime
// after m was declared dead. An increase of PreemptiveRefuteStep or more shows that m is alive: it
// has refuted unasked, or restarted.
func (c *Core) brokenConnApplies(now time.Time, m *member, incarnation uint32) bool {
	if incarnation <= m.Incarnation() || incarnation-m.Incarnation() >= swim.PreemptiveRefuteStep {
		return false
	}
	if a := c.crashChecks.about(m); a != nil && a.broken {
		return true
	}
	return detailsOf(m).connBroke && c.table.StateAge(now, m) < c.p.CrashCheckTime()
}

// resumeCrashCheck checks m for a crash again after its incarnation has risen. Earlier refused
// connections and witnesses are forgotten, because m may have restarted.
func (c *Core) resumeCrashCheck(now time.Time, m *member) {
	if !c.mayAsk(now, m) {
		return
	}
	c.startCrashCheck(now, m, false)
	if a := c.crashChecks.about(m); a != nil {
		a.broken, a.resumed = true, true
	}
}

// expediteMetaChange gossips a queued metadata change of m as urgently as a crash. It is called
// when a member reports m's crash with an outdated incarnation. Nodes that have the change ignore
// that report, so the reporter needs the new incarnation quickly.
func (c *Core) expediteMetaChange(now time.Time, m *member) {
	if m.Update != nil && m.Update.Value.Class == gossip.MetaChange {
		c.pacer.Expedite(c.health.RecentRefutation(now))
		// Keep the incarnation of the queued update. A push/pull may have raised m's incarnation
		// without bringing the metadata that belongs to it.
		c.queueUrgent(now, update{Kind: wire.TypeAlive, About: m, Incarnation: m.Update.Value.Incarnation}, 0)
	}
}

// schedule sets the timer for the next ping. The intervals double, up to two ack timeouts. The
// timer also fires at each moment at which the member may be declared dead.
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

// witnessesNeeded returns how many witnesses confirm a crash: two, or one in a cluster of two.
func (c *Core) witnessesNeeded() int { return min(2, c.table.Live()-1) }

// declareDue returns the earliest time at which the member may be declared dead. ok is false until
// enough members, including this node, have reported the crash. The member then still gets
// refuteTime. It also gets an ack timeout (or RestartTolerance, if longer) from the start of the
// check.
func (a *crashCheck) declareDue(p *swim.Params) (due time.Time, ok bool) {
	sp := detailsOf(a.member).suspicion
	if !a.witness || sp == nil || sp.witnessedAt.IsZero() {
		return time.Time{}, false
	}
	answerDue := a.began.Add(max(a.timeout, p.RestartTolerance))
	refuteDue := sp.witnessedAt.Add(a.refuteTime())
	return swim.MaxTime(answerDue, refuteDue), true
}

// refuteTime returns how long the member has to refute once enough members have reported its crash.
func (a *crashCheck) refuteTime() time.Duration { return a.timeout * 3 / 4 }

// onTimer acts on the member's silence so far, and pings it again if the check goes on. After an
// ack timeout, this node becomes a witness. At the end of the check, it declares the member dead if
// enough members agree.
//
// Silence alone proves nothing after a pause, while this node lacks CPU time, or after too many
// false alarms. A node that receives nothing at all ends the check without a result.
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
	// A port that has refused once need not refuse again. Declare the member dead if the ping sent
	// at declareDue has timed out too.
	if due, _ := a.declareDue(&c.p); a.refusals > 0 && now.Sub(due) >= a.timeout && a.declareCrashed(c, now) {
		return
	}
	// If this timer fired late, the ack will probably be read late too, so wait longer.
	grace := c.health.Grace(now.Sub(a.timer.At()))
	if silenceIsEvidence && silent >= a.timeout+grace {
		a.becomeWitness(c, now)
	}
	a.tried = now
	c.pingSuspect(a.member, a.seq)
	a.pingOverStream(c, now, now.Add(2*a.timeout), a)
	a.schedule(c, now)
}

// becomeWitness reports the member's crash: it gossips a suspect message, and sends it directly to
// this node's neighbours (its peers for idle TCP connections). Only the first call has an effect.
//
// It also checks the members that now become neighbours. They may have crashed together with all
// their own neighbours, and then nobody has seen their connections break.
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
	if c.p.Has(swim.MechCheckNeighbours) {
		for _, next := range beyond {
			c.startCrashCheck(now, next, false)
		}
	}
}

// survivingNeighbours returns this node's peers for idle TCP connections, leaving out the members
// whose crash it has witnessed. near are such peers already, and beyond replace the crashed ones.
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
	// In a small cluster, both directions can lead to the same member.
	return near, slices.DeleteFunc(beyond, func(m *member) bool { return slices.Contains(near, m) })
}

// addWitness records that the member named from has reported m's crash. m must be suspect.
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
	// A node that lost no connection to m usually waits for the dead message from one that did.
	// Plan to request that message in case gossip does not bring it.
	ownConnBroke := a != nil && a.broken
	awaitsFinalProbe := sp.finalProbe == nil && sp.allowsFinalProbe(&c.p)
	if !ownConnBroke && len(sp.witnesses) == 1 && awaitsFinalProbe {
		sp.requestDeadAt = now.Add(max(c.finalProbeTimeout(m), c.p.RestartTolerance) + c.ackTimeout(m)/2)
		c.setSuspicionTimer(now, m)
	}
}

// requestDeadMsg asks some members whether m is dead, because m's crash was reported and the dead
// message is overdue. When many members crash together, gossip occasionally misses a node. The
// request is a suspect message with the witness flag, followed by a ping, and the ack brings the
// dead message. A push/pull would be too slow for the 0.2 s of TestMissedDeadMsgIsRequested.
//
// If this node's timers fire late, it postpones the request, because the dead message is probably
// just as late. If all members of a busy cluster asked about each crash, the requests would cost
// more than the gossip.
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

// deadMsgRequests is how many members requestDeadMsg asks. One is not enough, because it may have
// missed the dead message too.
const deadMsgRequests = 2

// answerDeadRequest answers a ping that asks whether a member is dead. If this node lists that
// member as dead, it adds the dead message to the ack.
func (c *Core) answerDeadRequest(now time.Time, to *member) {
	m := c.crashChecks.askedAbout
	c.crashChecks.askedAbout = nil
	if m != nil && c.crashChecks.askedAt.Equal(now) && m.State() == swim.Dead {
		c.attachOrSend(to, appendDead(c.fx.Buf, m, c.p.Name))
	}
}

// declareCrashed declares the member dead if enough members have reported its crash, and returns
// whether it did. It holds back while this node receives nothing, or while too many members seem to
// crash at once.
func (a *crashCheck) declareCrashed(c *Core, now time.Time) bool {
	if due, ok := a.declareDue(&c.p); !ok || now.Before(due) {
		return false
	}
	if c.health.WithinIsolationTimeout(now) || c.tooManyCrashes(now, a.member) {
		return false
	}
	if !a.broken && c.hasAliveNeighbour(now, a.member) {
		// Leave the decision to a node that had an idle TCP connection to the member. Only such a
		// node can tell a crash from a pause or a deliberate close.
		return false
	}
	detailsOf(a.member).suspicion.refused = a.refusals > 0
	c.declareDead(now, a.member, true)
	return true
}

// tooManyCrashes reports whether so many members are failing together that the network may be at
// fault. If so, the ordinary suspicion timeout applies for crashIntervals probe intervals. m is the
// suspect being checked, and is counted only once.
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

// reportCrash counts the crash of m for tooManyCrashes, and records it for Explain and the log. m
// is about to be declared dead.
func (c *Core) reportCrash(now time.Time, m *member) {
	if c.crashChecks.recentCrashes(&c.p, now) == nil {
		c.crashChecks.crashed, c.crashChecks.crashesFrom = map[string]bool{}, now
	}
	c.crashChecks.crashed[m.Name()] = true
	sp := detailsOf(m).suspicion
	seen := len(sp.witnesses)
	if !slices.Contains(sp.witnesses, c.p.Name) {
		seen++ // this node saw the crash only in its final probe of m
	}
	evidence, trace := swim.EvidenceVanished, swim.TraceVanished
	if sp.refused {
		evidence, trace = swim.EvidenceRefused, swim.TraceRefused
	}
	c.recordEvidence(now, m, swim.Evidence{Kind: evidence, N: seen})
	c.trace(swim.TraceEvent{Kind: trace, Node: m.Name(), N: seen})
}

// signOfLife stops checking m for a crash, because m has sent a ping or answered a probe. A packet
// in the first half of an ack timeout is ignored, because it may predate the crash.
func (c *Core) signOfLife(now time.Time, m *member) {
	if a := c.crashChecks.about(m); a != nil && now.Sub(a.began) > a.timeout/2 {
		a.onAck(c, now, nil)
	}
}

// onAck ends the check because the member is alive. If a connection to the member had broken, that
// counts as a false alarm, unless the member has probably restarted. A restart is assumed after a
// refused connection, a pause of this node, or a new incarnation.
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

// tooManyFalseAlarms reports whether there were maxFalseAlarms in the last falseAlarmTime.
func (all *crashChecks) tooManyFalseAlarms(now time.Time) bool {
	return now.Sub(all.falseAt[0]) < falseAlarmTime
}

// endCrashCheck stops checking whether m has crashed. If the check has made m suspect, m stays
// suspect.
func (c *Core) endCrashCheck(m *member) {
	if a := c.crashChecks.about(m); a != nil {
		c.end(&a.ping, a)
		c.crashChecks.active = slices.DeleteFunc(c.crashChecks.active, func(other *crashCheck) bool { return other == a })
	}
}

// restartCrashChecks starts all checks for crashed members again after a pause of this process. A
// crash can itself stall all members, so simply ending the checks would leave it to the suspicion
// timeout.
//
// From now on, only newly refused connections confirm a crash. Earlier refusals do not, because the
// member may have restarted. Nor does silence, because the member may be paused too. A second pause
// ends a check, unless this node has already reported the crash.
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

// onDialed handles the result of a TCP ping. An answer ends the check. At the first refused
// connection, this node becomes a witness. At a later one, it declares the member dead if enough
// members agree.
func (a *crashCheck) onDialed(c *Core, now time.Time, result dialResult) {
	switch result {
	case dialOK:
		a.onAck(c, now, nil)
		// The member answers over TCP but not over UDP, so a firewall may be rejecting traffic to
		// this node. Others may then think that this node has crashed. Count the broken connection
		// twice, which makes this node refute in advance. One broken connection is enough to get it
		// declared dead, because a member without a connection can be the second witness.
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
