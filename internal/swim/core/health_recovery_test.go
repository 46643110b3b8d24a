package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests cover "Avoiding false positives" in docs/protocol.md.

// starvedCore returns a core with the worst health, in which m0 is suspect.
func starvedCore() (*Core, time.Time) {
	s, now := crowdedCore(20, nil)
	now = answerOthers(s, now, 10*time.Second)
	s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte("m0"), From: []byte("m1")})
	s.adjustHealth(s.p.AwarenessMax)
	setLag(s, maxLag*s.p.ProbeInterval)
	s.health.Paused(maxLag * s.p.ProbeInterval)
	return s, now
}

func declareDead(s *Core, now time.Time) *suspicion {
	s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte("m0"), From: []byte("m1")})
	return detailsOf(s.table.Named("m0")).suspicion
}

func TestOverloadEndsWithinSecondsOfTimelyAcks(t *testing.T) {
	s, began := starvedCore()
	s.handleSuspect(began, &wire.Suspect{Incarnation: 1, Node: []byte("m0"), From: []byte("m2")})
	answerOthers(s, began, 12*time.Second)
	if s.health.CPUStarved() || s.health.Overloaded() {
		t.Errorf("starved: %v; the lag is %v", s.health.CPUStarved(), lagOf(s))
	}
}

func TestProbeOfASuspectHoldsUpFewRounds(t *testing.T) {
	s, now := starvedCore()
	first := untilProbe(s, now)
	s.handleSuspect(first.sent, &wire.Suspect{Incarnation: 1, Node: []byte(first.member.Name()), From: []byte("m1")})
	second := untilProbe(s, first.sent)
	if gap := second.sent.Sub(first.sent); gap != 6*s.p.ProbeInterval {
		t.Errorf("the next probe begins after %v", gap)
	}
}

func TestFailedProbesLowerTheLagOnceInABackOff(t *testing.T) {
	s, now := starvedCore()
	s.health.ObserveNoAck(now)
	once := lagOf(s)
	s.health.ObserveNoAck(now.Add(s.health.BackOff() - 1))
	if once >= maxLag*s.p.ProbeInterval || lagOf(s) != once {
		t.Errorf("the lag is %v after one failed probe, and %v after two", once, lagOf(s))
	}
}

func TestRecoveryTakesThreeTimelyAcksInARow(t *testing.T) {
	const quick, slow, pause = time.Millisecond, 3 * time.Second, time.Duration(0)
	for _, tt := range []struct {
		events  []time.Duration
		starved bool
	}{
		{[]time.Duration{quick, quick}, true},
		{[]time.Duration{quick, quick, quick}, false},
		{[]time.Duration{quick, slow, quick, quick}, true},
		{[]time.Duration{slow / 2, slow / 2, slow / 2}, true},
		{[]time.Duration{quick, quick, pause, quick, quick}, true},
	} {
		s, _ := starvedCore()
		for _, rtt := range tt.events {
			if rtt == pause {
				s.health.Paused(time.Second)
			} else {
				s.health.ObserveAck(rtt, false)
			}
		}
		if s.health.CPUStarved() != tt.starved {
			t.Errorf("%v: starved is %v", tt.events, !tt.starved)
		}
	}
}

func TestRecoveryEndsTheLongWaits(t *testing.T) {
	s, now := starvedCore()
	s.startProbe(now, s.table.Named("m5"))
	p := detailsOf(s.table.Named("m5")).probe
	s.health.ObserveAck(time.Millisecond, false)
	s.health.ObserveAck(time.Millisecond, false)
	sp := declareDead(s, p.sent)
	s.timers.Remove(&s.rounds[roundGossip])
	s.wakeGossip(p.sent)
	if sp.finalProbe.timeout < 10*time.Second || s.rounds[roundGossip].At().Sub(p.sent) < 5*time.Second {
		t.Fatalf("the final probe of a starved node lasts %v, and it gossips after %v", sp.finalProbe.timeout, s.rounds[roundGossip].At().Sub(p.sent))
	}
	now = pass(s, ackAfter(s, p, time.Millisecond), s.rounds[roundProbe].At().Sub(p.sent))
	if sp.finalProbe.timeout > s.p.ProbeInterval || s.rounds[roundGossip].At().Sub(now) > time.Second {
		t.Errorf("the final probe of a recovered node lasts %v, and it gossips after %v", sp.finalProbe.timeout, s.rounds[roundGossip].At().Sub(now))
	}
}

// A busy process can miss the deadline of a stream before it has tried it.
func TestStarvedNodeRepeatsTheStreamOfAFinalProbe(t *testing.T) {
	s, now := crowdedCore(20, nil)
	sp := declareDead(s, now)
	for i := 0; i < 10 && s.table.Named("m0").State() == swim.Suspect; i++ {
		s.adjustHealth(3)
		s.health.Paused(0)
		now = answerOthers(s, now, time.Second)
		switch {
		case sp.finalProbe == nil:
		case i < 6:
			s.NotDialed(now, sp.finalProbe.stream)
		default:
			s.Refused(now, sp.finalProbe.stream)
		}
	}
	if state := s.table.Named("m0").State(); state != swim.Dead {
		t.Errorf("the member is %v, although its port refuses", state)
	}
}

// runLate runs each timer a second late, until done or for a minute. It returns how long that took.
func runLate(s *Core, began time.Time, done func() bool) time.Duration {
	now := began
	for !done() && now.Sub(began) < time.Minute {
		now = s.NextDeadline().Add(time.Second)
		s.observeReception(now)
		s.Expire(now)
	}
	return now.Sub(began)
}

func TestLeaveIsAcceptedInAProcessThatKeepsPausing(t *testing.T) {
	s, now := crowdedCore(20, nil)
	s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte("m0"), From: []byte("m0")})
	took := runLate(s, now, s.table.Named("m0").Gone)
	if took < 3*time.Second || took > 6*time.Second {
		t.Errorf("the leave message is accepted after %v, want after two pauses have postponed it", took)
	}
}

func TestRefusedFinalProbeEndsInAProcessThatKeepsPausing(t *testing.T) {
	b := newChurnBench(t, 20, 0, func(p *swim.Params) { p.ProbeInterval = time.Second })
	sp := declareDead(b.Core, b.now)
	b.pass(sp.finalProbe.streamAfter(b.Core))
	b.Refused(b.now, sp.finalProbe.stream)
	if took := runLate(b.Core, b.now, b.table.Named("m0").Gone); took < 2*time.Second || took > 4*time.Second {
		t.Errorf("the member is dead after %v, want after one pause has postponed that", took)
	}
}

func TestCrashCheckRestartsAfterAPause(t *testing.T) {
	b := newChurnBench(t, 8, 0, nil)
	m := b.table.Named("m1")
	b.startCrashCheck(b.now, m, true)
	a := b.crashChecks.about(m)
	a.onDialed(b.Core, b.now, dialRefused)
	b.handleSuspect(b.now, &wire.Suspect{Incarnation: 1, Node: []byte("m1"), From: []byte("m0"), Ended: true})
	b.now = b.now.Add(10 * time.Second)
	b.Expire(b.now)
	b.pass(a.timeout)
	a.onDialed(b.Core, b.now, dialRefused)
	if m.Gone() || b.crashChecks.about(m) != a {
		t.Fatalf("after the pause and one refusal the member is %v; the alarm goes on: %v", m.State(), b.crashChecks.about(m) == a)
	}
	a.onDialed(b.Core, b.now, dialRefused)
	if !m.Gone() {
		t.Errorf("after two refusals the member is %v", m.State())
	}
}

func TestProcessThatRunsLateAddsNoLoad(t *testing.T) {
	for _, late := range []time.Duration{0, 200 * time.Millisecond} {
		onTime := late == 0

		b := newChurnBench(t, 8, 0, nil)
		b.handleSuspect(b.now, &wire.Suspect{Incarnation: 1, Node: []byte("m1"), From: []byte("m0"), Ended: true})
		sp := detailsOf(b.table.Named("m1")).suspicion
		b.requestDeadMsg(sp.requestDeadAt.Add(late), b.table.Named("m1"))
		if asked := sp.requestDeadAt.IsZero(); asked != onTime {
			t.Errorf("%v late: asks for the dead message: %v", late, asked)
		}

		b.startCrashCheck(b.now, b.table.Named("m2"), false)
		a := b.crashChecks.about(b.table.Named("m2"))
		b.timers.Set(b.now, &a.timer, a.began.Add(a.timeout))
		a.onTimer(b.Core, a.timer.At().Add(late))
		if a.witness != onTime {
			t.Errorf("%v late: suspects a silent neighbour: %v", late, a.witness)
		}

		s, now := crowdedCore(20, nil)
		answerOthers(s, now, time.Minute)
		due := s.rounds[roundProbe].At()
		s.probeRound(due.Add(late), due)
		if wait := s.roundsProbe.ackDeadline.Sub(s.roundsProbe.sent); wait < 4*late || wait > 4*late+s.p.ProbeTimeout {
			t.Errorf("%v late: asks for indirect pings after %v", late, wait)
		}
	}
}

// A proxy may have closed the idle connection, and whatever has paused this process may have paused
// the member too.
func TestSilenceProvesNoCrashAfterAPause(t *testing.T) {
	b := newChurnBench(t, 8, 0, func(p *swim.Params) { p.ProbeInterval = time.Second })
	m := b.table.Named("m1")
	b.startCrashCheck(b.now, m, true)
	b.crashChecks.about(m).becomeWitness(b.Core, b.now)
	b.handleSuspect(b.now, &wire.Suspect{Incarnation: 1, Node: []byte("m1"), From: []byte("m0"), Ended: true})
	b.startCrashCheck(b.now, b.table.Named("m2"), true)
	for range 2 {
		b.now = b.now.Add(time.Second)
		b.Expire(b.now)
	}
	if b.crashChecks.about(b.table.Named("m2")) != nil {
		t.Error("an alarm without evidence has outlasted two pauses")
	}
	for range 30 {
		b.observeReception(b.now)
		b.pass(100 * time.Millisecond)
	}
	if m.Gone() || b.crashChecks.about(m) != nil {
		t.Errorf("the member is %v; the alarm goes on: %v", m.State(), b.crashChecks.about(m) != nil)
	}
}

func TestSilenceProvesNoCrashToAStarvedNode(t *testing.T) {
	s, now := starvedCore()
	s.startCrashCheck(now, s.table.Named("m2"), true)
	pass(s, now, time.Second)
	if state := s.table.Named("m2").State(); state != swim.Alive {
		t.Errorf("the member is %v", state)
	}
}

// No other member could suspect the silent one.
func TestProcessThatKeepsPausingFindsItsOnlyPeerDead(t *testing.T) {
	s, now := crowdedCore(1, nil)
	if took := runLate(s, now, s.table.Named("m0").Gone); took < 10*time.Second || took >= time.Minute {
		t.Errorf("the member is %v after %v", s.table.Named("m0").State(), took)
	}
}

// On a busy network the dead message overtakes the suspect message.
func TestDeadMsgOfAWitnessCountsAsItsSuspectMsg(t *testing.T) {
	for _, witness := range []bool{false, true} {
		s, now := starvedCore()
		s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte("m2"), From: []byte("m1"), Ended: witness})
		m := s.table.Named("m2")
		if lasts := detailsOf(m).suspicion.timer.At().Sub(now); (lasts <= s.p.ProbeInterval) != witness {
			t.Errorf("witness %v: the final probe lasts %v", witness, lasts)
		}
		var passedOn wire.Dead
		if _, err := passedOn.Decode(appendUpdate(nil, &m.Update.Value)[1:]); err != nil || passedOn.Ended != witness {
			t.Errorf("witness %v: passes on %+v, %v", witness, passedOn, err)
		}
	}
}

func TestDeadMsgExpeditesTheStreamOfARunningFinalProbe(t *testing.T) {
	b := newChurnBench(t, 20, 0, nil)
	b.handleSuspect(b.now, &wire.Suspect{Incarnation: 1, Node: []byte("m0"), From: []byte("m1")})
	b.startFinalProbe(b.now, b.table.Named("m0"))
	l := declareDead(b.Core, b.now).finalProbe
	if wait := l.timer.At().Sub(b.now); wait != l.earlyStream(b.Core) || wait >= l.timeout/2 {
		t.Errorf("the stream begins after %v of %v", wait, l.timeout)
	}
}
