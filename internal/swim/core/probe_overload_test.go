package core

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests cover "Avoiding false positives" in docs/protocol.md.

// untilProbe lets time pass until a round starts a probe, and returns that probe.
func untilProbe(s *Core, now time.Time) *probe {
	for {
		now = pass(s, now, s.rounds[roundProbe].At().Sub(now))
		if p := s.roundsProbe; p.sent.Equal(now) {
			return p
		}
	}
}

// maxLag is the longest lag, in ProbeIntervals.
const maxLag = 6

func lagOf(s *Core) time.Duration { return s.health.LagTimeout() * 2 / 3 }

// setLag lets so many acks take d that the lag is d.
func setLag(s *Core, d time.Duration) {
	for range 100 {
		s.health.ObserveLag(d)
	}
}

// ackAfter answers the first ping of p after rtt, and returns that time.
func ackAfter(s *Core, p *probe, rtt time.Duration) time.Time {
	now := pass(s, p.sent, rtt)
	s.handleAck(now, &swim.Message{Received: now, From: p.member.Endpoint(), Ack: wire.Ack{SeqNo: p.seq}})
	return now
}

func TestProbesFollowTheRoundTrips(t *testing.T) {
	const ms = time.Millisecond
	s, now := crowdedCore(20, func(p *swim.Params) { p.AwarenessMax = 1 })
	now = ackAfter(s, s.roundsProbe, now.Sub(s.roundsProbe.sent))
	setLag(s, 0)
	p := untilProbe(s, now)
	for _, tt := range []struct{ rtt, next, late, lasts time.Duration }{
		{600 * ms, 1000 * ms, 900 * ms, 1800 * ms}, // an indirect ack takes as long again
		{880 * ms, 1000 * ms, 1320 * ms, 2320 * ms},
		{1200 * ms, 2000 * ms, 1800 * ms, 2800 * ms}, // one round is left out
		{2000 * ms, 4000 * ms, 4000 * ms, 6000 * ms}, // the node backs off
		{ms, 3000 * ms, 2500 * ms, 3750 * ms},        // one quick ack does not end that
	} {
		last := p
		p = untilProbe(s, ackAfter(s, last, tt.rtt))
		next, late, lasts := p.sent.Sub(last.sent), p.ackDeadline.Sub(p.sent), p.deadline.Sub(p.sent)
		if next != tt.next || late != tt.late || lasts != tt.lasts {
			t.Errorf("a round trip of %v: the next probe begins after %v, is late after %v and lasts %v; want %v, %v and %v",
				tt.rtt, next, late, lasts, tt.next, tt.late, tt.lasts)
		}
	}
	if got := s.ackTimeout(p.member); got != 2500*ms {
		t.Errorf("a final probe would wait for %v", got)
	}
}

// An ack that comes after its probe has failed shows that all is slow, unless an indirect-ping peer
// has answered in time.
func TestAckAfterAFailedProbeCounts(t *testing.T) {
	for nacks, want := range []time.Duration{time.Second, 0} {
		s, now := crowdedCore(20, func(p *swim.Params) { p.AwarenessMax = 1 })
		p := untilProbe(s, now)
		p.nacks = nacks
		ackAfter(s, p, 3*time.Second)
		if lagOf(s) != want {
			t.Errorf("%d nacks: the lag is %v, want %v", nacks, lagOf(s), want)
		}
	}
}

func TestLagIsBoundedAndFadesWithoutAcks(t *testing.T) {
	s, now := crowdedCore(20, nil)
	pause := func() {
		now = now.Add(time.Minute)
		s.Expire(now)
	}
	pause()
	if s.health.BackOff() > s.p.ProbeInterval {
		t.Errorf("the node backs off by %v after one pause", s.health.BackOff())
	}
	for range 5 {
		pause()
	}
	if lagOf(s) != maxLag*s.p.ProbeInterval {
		t.Errorf("the lag is %v after many pauses", lagOf(s))
	}
	pass(s, now, 2*time.Minute)
	if s.health.BackOff() != 0 {
		t.Errorf("the node still backs off by %v, although no ack is slow", s.health.BackOff())
	}
}

// Each pause lets the probes in flight restart. If each round added one, a process that is always
// late would soon ping all members whenever it runs.
func TestProbesDoNotPileUpInALateProcess(t *testing.T) {
	s, _ := crowdedCore(20, nil)
	for range 30 {
		s.Expire(s.NextDeadline().Add(time.Second))
	}
	probes := 0
	for _, m := range s.table.All() {
		if detailsOf(m).probe != nil {
			probes++
		}
	}
	if probes != 1 {
		t.Errorf("%d probes are in flight", probes)
	}
}

// Where UDP is blocked, only streams answer. The node must not back off for good after a pause.
func TestLagFadesWhenOnlyStreamsAnswer(t *testing.T) {
	s, now := crowdedCore(20, nil)
	setLag(s, maxLag*s.p.ProbeInterval)
	for end := now.Add(3 * time.Minute); now.Before(end); {
		now = s.NextDeadline()
		s.Expire(now)
		for _, id := range slices.Sorted(maps.Keys(s.dials)) {
			s.Dialed(now, id, s.dials[id].kind == swim.DialPing)
		}
	}
	if s.health.BackOff() != 0 {
		t.Errorf("the node still backs off by %v", s.health.BackOff())
	}
}

// A table costs as much as many probes, so these push/pulls would feed the overload.
func TestOverloadedNodeAsksForNoExtraTables(t *testing.T) {
	for lag, wanted := range map[time.Duration]bool{0: true, time.Second: false} {
		s, now := crowdedCore(20, nil)
		s.p.PushPullInterval = time.Minute
		seed := s.table.All()[1].Record()
		s.RememberSeeds(now, []swim.Seed{{Arg: "seed", Addr: seed.AddrPort(), Answered: true}})
		s.Search().SeedReached("seed", seed.AddrPort(), seed.Name)
		setLag(s, lag)
		for range 3 { // enough to renew the table
			s.health.ProbeFailed()
		}
		s.rejoinIfListIsStale(now)
		renews := slices.ContainsFunc(s.heal.TrySeeds(now.Add(time.Minute)), func(d swim.Dial) bool { return d.To.Name == seed.Name })
		if tells := len(s.OwnPart(now)) > 0; tells != wanted {
			t.Errorf("lag %v: tells its part of a merger: %v", lag, tells)
		}
		s.repairList(now, s.table.All()[1], 1)
		s.repairList(now.Add(time.Second), s.table.All()[1], 1)
		if repairs := len(s.dials) > 0; renews != wanted || repairs != wanted {
			t.Errorf("lag %v: asks its seed again: %v; repairs its list: %v", lag, renews, repairs)
		}
	}
}

// untilDead returns how long a suspicion lasts that is confirmed just after each is first called. each runs once a second.
func untilDead(each func(s *Core, now time.Time) time.Time) time.Duration {
	s, began := crowdedCore(20, nil)
	m, now := s.table.Named("m0"), began
	accuse := func(from string) {
		s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte("m0"), From: []byte(from)})
	}
	accuse("m1")
	now = each(s, now)
	accuse("m2")
	accuse("m3")
	for m.State() != swim.Dead && now.Sub(began) < time.Hour {
		now = each(s, now)
	}
	return now.Sub(began)
}

// answerOthers lets d pass, in which all members but m0 answer at once.
func answerOthers(s *Core, now time.Time, d time.Duration) time.Time {
	for end := now.Add(d); now.Before(end); {
		for _, m := range s.table.All() {
			if p := detailsOf(m).probe; p != nil && m.Name() != "m0" {
				s.observeReception(now)
				s.handleAck(now, &swim.Message{Received: now, From: m.Endpoint(), Ack: wire.Ack{SeqNo: p.seq}})
			}
		}
		now = pass(s, now, 10*time.Millisecond)
	}
	return now
}

func TestStarvedNodeWaitsForTheLongestSuspicion(t *testing.T) {
	lan := swim.LAN()
	_, shortest, longest := lan.SuspicionTimes(21)
	pause := func(s *Core, now time.Time) time.Time {
		now = now.Add(2 * time.Second)
		s.Expire(now)
		return now
	}
	paused := false
	once := untilDead(func(s *Core, now time.Time) time.Time {
		if !paused {
			now, paused = pause(s, now), true
		}
		return answerOthers(s, now, time.Second)
	})
	if once < shortest || once > shortest+3*time.Second {
		t.Errorf("after one pause, a confirmed suspicion lasts %v; the shortest timeout is %v", once, shortest)
	}
	always := untilDead(func(s *Core, now time.Time) time.Time {
		s.adjustHealth(2)
		return answerOthers(s, pause(s, now), time.Second)
	})
	if always < longest || always > longest+3*shortest {
		t.Errorf("with a pause every three seconds it lasts %v; the longest timeout is %v", always, longest)
	}
}

// No second copy of a dead message comes, and nobody confirms it. So the first one must count when
// the node has recovered.
func TestDeadMsgAppliesWhenStarvationEnds(t *testing.T) {
	s, now := crowdedCore(20, nil)
	m := s.table.Named("m0")
	s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte("m0"), From: []byte("m1")})
	for range 8 {
		s.adjustHealth(3)
		s.health.Paused(0)
		now = answerOthers(s, now, time.Second)
	}
	if m.State() != swim.Suspect {
		t.Fatalf("a starved node takes the member for %v", m.State())
	}
	s.adjustHealth(-8)
	answerOthers(s, now, 2*time.Second)
	if m.State() != swim.Dead {
		t.Errorf("two seconds after the starvation the member is %v", m.State())
	}
}

// A node without members has no probe that could restore its health.
func TestLoneNodeAsksNonMembersAfterAPause(t *testing.T) {
	s, now := loneCore(nil)
	s.adjustHealth(1)
	s.health.Paused(0)
	setLag(s, maxLag*s.p.ProbeInterval)
	if !s.mayAskNonMember(now) {
		t.Error("the node may not ask a non-member")
	}
}

// A node that has just joined may know only two members of many. With one other member, no probe may be left to restore its health.
func TestPauseStarvesANodeWithTwoMembers(t *testing.T) {
	for others, want := range []bool{false, false, true} {
		s, _ := crowdedCore(others, nil)
		s.adjustHealth(1)
		s.health.Paused(0)
		if s.health.CPUStarved() != want {
			t.Errorf("%d others: starved is %v", others, !want)
		}
	}
}

// In a mass start, a node may know two members of many, so that no indirect ping and no
// confirmation can correct it.
func TestLateAcksStarveANodeThatHasJustStarted(t *testing.T) {
	s, _ := crowdedCore(2, nil)
	s.health.ObserveLag(s.p.ProbeTimeout)
	if !s.health.CPUStarved() {
		t.Error("the first ack is late, and the node is not starved")
	}
	setLag(s, s.p.ProbeTimeout)
	if s.health.CPUStarved() {
		t.Error("the node is starved on a link that is always slow")
	}
}

func TestStarvedNodeWaitsAsLongAsItsPresentTableAllows(t *testing.T) {
	s, now := crowdedCore(9, nil)
	m, suspect := s.table.Named("m0"), now
	s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte("m0"), From: []byte("m1")})
	for i := 9; i < 119; i++ {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 1, byte(i)))
	}
	for m.State() == swim.Suspect {
		s.adjustHealth(3)
		s.health.Paused(0)
		now = answerOthers(s, now, time.Second)
	}
	if _, shortest, longest := s.p.SuspicionTimes(120); now.Sub(suspect) < longest || now.Sub(suspect) > longest+shortest {
		t.Errorf("the suspicion lasts %v; the longest timeout is %v", now.Sub(suspect), longest)
	}
}

func TestStarvedNodeProbesAThirdAsOften(t *testing.T) {
	s, now := crowdedCore(20, nil)
	for lag, want := range map[time.Duration]int{0: 0, s.p.ProbeTimeout: 0, 3 * s.p.ProbeInterval: 6} {
		setLag(s, lag)
		skipped := 0
		for round := range time.Duration(9) {
			if s.health.SkipsRound(now.Add(round * s.p.ProbeInterval)) {
				skipped++
			}
		}
		if skipped != want {
			t.Errorf("acks take %v: %d of 9 rounds are skipped, want %d", lag, skipped, want)
		}
	}
}

// laggingCore returns a core without updates whose acks take lag.
func laggingCore(lag time.Duration, change func(*swim.Params)) (*Core, time.Time) {
	s, now := crowdedCore(20, change)
	s.ForgetUpdates()
	s.timers.Remove(&s.rounds[roundGossip])
	setLag(s, lag)
	return s, now
}

func TestStarvedNodeLetsUpdatesGather(t *testing.T) {
	for _, tt := range []struct {
		about       string
		lag         time.Duration
		least, most time.Duration
	}{
		{"m0", time.Second, 0, 200 * time.Millisecond}, // a slow link
		{"m0", 4 * time.Second, 6 * time.Second, 6 * time.Second},
		{"me", 4 * time.Second, 0, 200 * time.Millisecond},
	} {
		s, now := laggingCore(tt.lag, nil)
		s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte(tt.about), From: []byte("m1")})
		if round := &s.rounds[roundGossip]; !round.Scheduled() || round.At().Sub(now) < tt.least || round.At().Sub(now) > tt.most {
			t.Errorf("%+v: the round is due after %v", tt, round.At().Sub(now))
		}
	}
}

// The rounds that ask a Delegate for broadcasts go on, and do not take the update along.
func TestStarvedNodeWithADelegateLetsUpdatesGather(t *testing.T) {
	s, now := laggingCore(4*time.Second, func(p *swim.Params) { p.UserGossip = true })
	s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte("m0"), From: []byte("m1")})
	for after := time.Duration(0); after <= 6*time.Second; after += s.p.GossipInterval {
		var fx swim.Effects
		take(s, &fx)
		s.gossipRound(now.Add(after))
		fx.Reset()
		take(s, &fx)
		hasUpdates := slices.ContainsFunc(fx.Datagrams, func(d swim.Datagram) bool { return d.Lo < d.Hi })
		if len(fx.Datagrams) == 0 || hasUpdates != (after == 6*time.Second) {
			t.Errorf("after %v: %d packets, with updates: %v", after, len(fx.Datagrams), hasUpdates)
		}
	}
}

// A throttled process is late at each step, and never by a whole pause.
func TestIndirectPingsThatAreSentLateGetMoreTime(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct{ late, nacks, lasts time.Duration }{
		{0, 0, 1000 * ms}, {50 * ms, 0, 1000 * ms}, {200 * ms, 0, 1800 * ms}, {500 * ms, 0, 3000 * ms},
		{0, 10 * ms, 300 * ms}, {200 * ms, 10 * ms, 1300 * ms}, // the indirect-ping peers are known to send nacks so soon
	} {
		s, now := crowdedCore(20, func(p *swim.Params) { p.AwarenessMax = 1 })
		p := untilProbe(s, answerOthers(s, now, 2*time.Minute)) // until the ack timeout is 100 ms
		pass(s, p.sent, p.ackDeadline.Sub(p.sent)-1)
		for _, m := range s.table.All() {
			if tt.nacks > 0 {
				editDetails(s.table.Own(m), func(r details) details { r.nackTime.Observe(tt.nacks); return r })
			}
		}
		now = p.ackDeadline.Add(tt.late)
		for s.Expire(now); detailsOf(p.member).probe == p; s.Expire(now) {
			now = s.NextDeadline()
		}
		if got := now.Sub(p.sent); got != tt.lasts {
			t.Errorf("%+v: the probe lasts %v", tt, got)
		}
	}
}

// Otherwise each failed probe would make all members start one more.
func TestLateAcksStopExtraProbes(t *testing.T) {
	for lag, want := range map[time.Duration]int{0: 1, time.Second: 0} {
		s, now := laggingCore(lag, nil)
		s.probeAnother(now)
		if s.extraStarted != want {
			t.Errorf("a lag of %v: %d extra probes, want %d", lag, s.extraStarted, want)
		}
	}
}

func TestLagFadesSlowlyWhileAMemberIsSuspect(t *testing.T) {
	s, now := laggingCore(4*time.Second, nil)
	s.health.ObserveLag(0)
	if lagOf(s) != 3*time.Second {
		t.Errorf("the lag is %v after a quick ack", lagOf(s))
	}
	s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte("m0"), From: []byte("m1")})
	s.health.ObserveLag(0)
	if lagOf(s) != 3*time.Second*15/16 {
		t.Errorf("the lag is %v after another one, with a suspect", lagOf(s))
	}
}

// An overloaded node drops acks, so it can look like one that receives no UDP.
func TestOverloadedNodeSyncsNoSoonerWhenOnlyTCPAnswers(t *testing.T) {
	for lag, want := range map[time.Duration]bool{0: true, time.Second: false} {
		s, now := crowdedCore(40, nil)
		s.p.PushPullInterval = 30 * time.Second
		s.pushPullAt(now, now.Add(time.Minute))
		for range 3 {
			s.health.CountStreamAck()
		}
		setLag(s, lag)
		p := s.roundsProbe
		p.pingOverStream(s, now)
		s.Dialed(now, p.stream, true)
		p.endUnacked(s, now)
		if got := s.reconcile.Extra(); got != want {
			t.Errorf("lag %v: an extra push/pull is planned: %v, want %v", lag, got, want)
		}
	}
}
