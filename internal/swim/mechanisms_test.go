package swim

import (
	"fmt"
	"slices"
	"testing"
	"time"
	"unsafe"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests check the limits in testdata/regressions.txt, "Bounds", that no script in testdata/protocol and no scenario
// checks.

// crowdedCore returns a core with n other members, which never answer.
func crowdedCore(n int, change func(*Params)) (*Core, time.Time) {
	s, now := loneCore(change)
	for i := range n {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 1, byte(i)))
	}
	return s, pass(s, now, time.Second)
}

// accuseAll gives the core an accusation of each other member.
func accuseAll(s *Core, now time.Time, incarnation uint32) {
	for _, m := range s.table.all {
		if m != s.self {
			s.handleSuspect(now, &wire.Suspect{Incarnation: incarnation, Node: []byte(m.node.Name), From: []byte("accuser")})
		}
	}
}

// watch lets time pass, and calls f with the effects of each step.
func watch(s *Core, now time.Time, d time.Duration, f func(*Effects)) time.Time {
	var fx Effects
	look := func() { s.Take(&fx); f(&fx); fx.Reset() }
	end := now.Add(d)
	look()
	for next := s.NextDeadline(); !next.IsZero() && !next.After(end); next = s.NextDeadline() {
		if next.After(now) {
			now = next
		}
		s.Expire(now)
		look()
	}
	return end
}

func countTraces(fx *Effects, kind TraceKind) (n int) {
	for _, e := range fx.Trace {
		if e.Kind == kind {
			n++
		}
	}
	return n
}

// A node sends one round per GossipInterval on average, however fast members join. Newcomers and other news
// each get a burst of gossipBurst rounds beyond that. A round has GossipNodes packets.
func TestGossipBurstsAreBounded(t *testing.T) {
	s, now := crowdedCore(40, func(p *Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 })
	now = pass(s, now, gossipBurst*s.p.GossipInterval)
	rounds := func(lasts time.Duration, happen func(i int)) (rounds int) {
		end := now.Add(lasts)
		for i := 0; now.Before(end); i++ {
			happen(i)
			now = watch(s, now, time.Millisecond, func(fx *Effects) {
				if countTraces(fx, TraceGossip) == 0 {
					return
				}
				rounds++
				if len(fx.Datagrams) != s.p.GossipNodes {
					t.Fatalf("a round has %d packets", len(fx.Datagrams))
				}
			})
		}
		return rounds
	}
	const lasts = 10 * time.Second
	joining := rounds(lasts, func(i int) { s.handleAlive(now, testkit.Alive(fmt.Sprint("new", i), 1, byte(i))) })
	if most := gossipBurst + int(lasts/s.p.GossipInterval) + 1; joining > most || joining < most-2 {
		t.Errorf("%d rounds about newcomers in %v, want %d", joining, lasts, most)
	}
	updating := rounds(lasts, func(int) { s.UpdateMeta(now, []byte(now.String())) })
	if most := gossipBurst + int(lasts/s.p.GossipInterval) + 1; updating > most || updating < most-2 {
		t.Errorf("%d rounds about updates in %v after that, want %d", updating, lasts, most)
	}
	both := rounds(lasts, func(i int) {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("newer", i), 1, byte(i)))
		s.UpdateMeta(now, []byte(now.String()))
	})
	if most := int(lasts/s.p.GossipInterval) + 1; both > most || both < most-2 {
		t.Errorf("%d rounds about both in %v after that, want %d", both, lasts, most)
	}
}

// After a burst for newcomers and a burst for other news, the remaining news does not wait until both budgets
// have recovered.
func TestBurstsDoNotHoldUpTheRest(t *testing.T) {
	s, now := crowdedCore(300, func(p *Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 })
	now = pass(s, now, 2*gossipBurst*s.p.GossipInterval)
	for i := range 600 {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("new", i), 1, byte(i)))
		now = pass(s, now, time.Millisecond)
	}
	for i := range 100 {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 2, byte(i)))
		now = pass(s, now, 5*time.Millisecond)
	}
	rest, longest := s.gossip.len(), time.Duration(0)
	for last := now; s.gossip.len() > 0; {
		now = watch(s, now, time.Millisecond, func(fx *Effects) {
			if countTraces(fx, TraceGossip) > 0 {
				last = now
			}
		})
		if longest = max(longest, now.Sub(last)); longest > time.Minute {
			break
		}
	}
	if most := (gossipOverdraft + 1) * s.p.GossipInterval; rest < 100 || longest > most {
		t.Errorf("%d pieces of news left to send; a round came after %v, want %v at most", rest, longest, most)
	}
}

// However many members are accused, a node begins one probe and at most extraProbes more
// in an interval. (After deafness it begins probes anew, which are not counted here.)
func TestProbesOfAnIntervalAreBounded(t *testing.T) {
	s, now := crowdedCore(60, func(p *Params) { p.PushPullInterval, p.off = 0, mechDeafness })
	now = pass(s, now, time.Second)
	start, most := 0, 0
	for i := range 20 {
		s.doubt.anyRefuted = time.Time{}
		accuseAll(s, now, uint32(i+1))
		start = 0
		now = watch(s, now, s.p.ProbeInterval, func(fx *Effects) { start += countTraces(fx, TraceProbeStart) })
		most = max(most, start)
		for _, m := range s.table.all { // they refute, to be accused again
			if m != s.self {
				s.handleAlive(now, testkit.Alive(m.node.Name, uint32(i+2), byte(m.node.Addr[3])))
			}
		}
	}
	// One of these seconds may hold the end of one interval and the probes of the next.
	if limit := 1 + 2*extraProbes; most > limit || most < 1+extraProbes {
		t.Errorf("%d probes in an interval, want %d to %d", most, 1+extraProbes, limit)
	}
}

// The ack tells an accused member its state in one message, whether it is suspect, dead or left.
func TestTellingTheAccusedIsOneMessage(t *testing.T) {
	for _, state := range []State{Alive, Suspect, Dead, Left} {
		s, now := crowdedCore(2, func(p *Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 })
		b := s.table.named("m1")
		n := b.node.clone()
		n.State = state
		s.table.set(b, n, now)
		s.gossip.clear(s.fx)
		s.fx.Reset()
		source := b.endpoint()
		s.handlePing(now, &source, &wire.Ping{SeqNo: 1, Node: []byte("me"), SourceAddr: n.Addr, SourcePort: n.Port, SourceNode: []byte("m1")}, nil)
		want := 2
		if state == Alive {
			want = 1
		}
		if len(s.fx.Datagrams) != 1 || len(s.fx.Msgs) != want {
			t.Errorf("%v: %d packets, %d messages, want 1 and %d", state, len(s.fx.Datagrams), len(s.fx.Msgs), want)
		}
	}
}

// With a PauseTolerance, about 2(k+1) members probe a suspect at once. So this node probes only a fraction of
// the suspects.
func TestFewLookForThemselves(t *testing.T) {
	s, now := crowdedCore(200, func(p *Params) {
		p.PauseTolerance, p.PushPullInterval = 1500*time.Millisecond, 0
		p.off |= mechFollowUp
	})
	looked, accused := 0, 0
	for i := range 10 {
		accuseAll(s, now, uint32(i+1))
		accused += s.table.len() - 1
		looked += countTraces(s.fx, TraceProbeStart)
		for _, m := range s.table.all {
			if m == s.self {
				continue
			}
			if sp := m.details().suspicion; sp.min != s.p.PauseTolerance {
				t.Fatalf("the shortest timeout is %v, want the PauseTolerance", sp.min)
			}
			s.handleAlive(now, testkit.Alive(m.node.Name, uint32(i+2), m.node.Addr[3]))
			if p := m.details().probe; p != nil {
				s.endProbe(now, p, 0)
			}
		}
		s.fx.Reset()
	}
	k, _, _ := s.p.SuspicionTimes(s.table.len())
	if mean := accused * 2 * (k + 1) / s.table.len(); looked < mean/2 || looked > 2*mean {
		t.Errorf("%d of %d accusations made this node look for itself, want about %d", looked, accused, mean)
	}
}

// Evidence costs memory only up to a limit, about one member and in all.
func TestEvidenceIsBounded(t *testing.T) {
	s, now := loneCore(nil)
	insert := func(name string) *member {
		return s.table.insert(&Record{Node: Node{Name: name, Addr: []byte{10, 0, 0, 2}, Port: 1}}, 1, now)
	}
	first := insert("first")
	for i := range maxEvidence + 5 {
		s.note(now, first, Evidence{N: i})
	}
	if got := first.history().evidence; len(got) != maxEvidence || got[0].N != 5 {
		t.Errorf("%d pieces, from %d on", len(got), got[0].N)
	}
	for i := range maxExplained - 1 {
		s.note(now, insert(fmt.Sprint(i)), Evidence{})
	}
	if len(s.explained) != maxExplained || len(first.history().evidence) == 0 {
		t.Fatalf("%d members with evidence, %d pieces about the first", len(s.explained), len(first.history().evidence))
	}
	for range 2 {
		s.note(now, insert("one more"), Evidence{})
		s.note(now, first, Evidence{})
	}
	with := 0
	for _, m := range s.table.all {
		if len(m.history().evidence) > 0 {
			with++
		}
	}
	if with != maxExplained || len(s.explained) != maxExplained {
		t.Errorf("%d members with evidence, %d in the list, want %d", with, len(s.explained), maxExplained)
	}
	if size := unsafe.Sizeof(Evidence{}); size > 72 {
		t.Errorf("a piece takes %d bytes, more than testdata/regressions.txt says", size)
	}
	// A reaped member keeps no evidence.
	for _, m := range s.table.all {
		if m != s.self {
			n := m.node.clone()
			n.State = Dead
			s.table.set(m, n, now)
		}
	}
	if s.reap(now.Add(time.Hour)); s.table.len() != 1 || len(s.explained) != 0 {
		t.Errorf("%d members, %d with evidence, when all are forgotten", s.table.len(), len(s.explained))
	}
}

// A lost member gets no more pings from a large cluster than from a small one.
func TestHealingIsBounded(t *testing.T) {
	const hours = 10
	for _, others := range []int{1, 4 * healTogether} {
		s, now := loneCore(func(p *Params) { p.ProbeInterval, p.PushPullInterval, p.GossipInterval = 0, 0, 0 })
		for i := range others {
			s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 1, byte(i)))
		}
		s.seek(now, &member{node: &Record{Node: Node{Name: "lost", Addr: []byte{10, 0, 0, 2}, Port: 7946}}})
		pings := 0
		watch(s, now, hours*time.Hour, func(fx *Effects) { pings += len(fx.Datagrams) })
		longest := s.p.HealInterval * time.Duration(1+s.table.live()/healTogether)
		// The pauses begin at healFirst intervals and double, which adds a few pings. The jitter averages out.
		if usual := int(hours * time.Hour / longest); pings > usual+usual/5+10 || pings < usual-usual/5 {
			t.Errorf("%d others: %d pings in %d hours, want about %d", others, pings, hours, usual)
		}
	}
	// Repeated losses bring the next attempt forward, but it waits for half of the first pause.
	s, now := loneCore(func(p *Params) { p.ProbeInterval, p.PushPullInterval, p.GossipInterval = 0, 0, 0 })
	pings, soonest := 0, max(healFirst*s.p.ProbeInterval, time.Second)/2
	const lasts = 10 * time.Minute
	for i := range int(lasts / (100 * time.Millisecond)) {
		s.seek(now, &member{node: &Record{Node: Node{Name: fmt.Sprint(i % 500), Addr: []byte{10, 0, 0, 2}, Port: 7946}}})
		now = watch(s, now, 100*time.Millisecond, func(fx *Effects) { pings += len(fx.Datagrams) })
	}
	if most := int(lasts / soonest); pings > most || pings < most/4 || len(s.heal.lost) != maxLost {
		t.Errorf("%d pings for losses without end, want at most %d; %d remembered", pings, most, len(s.heal.lost))
	}
}

func TestRoundTripsAreSmall(t *testing.T) {
	if size := unsafe.Sizeof(roundTrip{}); size != 8 {
		t.Errorf("a round trip takes %d bytes, testdata/regressions.txt says 8", size)
	}
}

// A confirmation is sent half as often as the first accusation, unless more transmissions of that accusation
// are left.
func TestConfirmationsAreQuiet(t *testing.T) {
	s, now := loneCore(func(p *Params) { p.ProbeInterval, p.off = time.Hour, mechFollowUp|mechHeard })
	for i := range 40 {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 1, byte(10+i)))
	}
	now = pass(s, now, time.Minute)
	m, limit := s.table.named("m1"), s.transmitLimit()
	for _, c := range []struct {
		from string
		made int // transmissions that count as made
	}{{"first", 0}, {"second", 0}, {"third", limit / 2}} {
		s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte("m1"), From: []byte(c.from)})
		if m.news == nil || *m.news.Value.from != c.from || m.news.Transmits() != c.made {
			t.Errorf("%s accuser: %+v, want %d of %d transmissions made", c.from, m.news, c.made, limit)
		}
		if c.from == "second" {
			now = pass(s, now, time.Minute)
		}
	}
}

// X44: the node before a suspect in the order of ranks sends the probe of that suspect too, unless the target of
// that probe is also suspect.
func TestTheGoneHaveAStandIn(t *testing.T) {
	for _, tt := range []struct{ gone, suspect, stoodIn bool }{{}, {gone: true, stoodIn: true}, {gone: true, suspect: true}} {
		s, now := loneCore(func(p *Params) { p.off = mechFollowUp })
		for i := range 10 {
			s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 1, byte(10+i)))
		}
		next := s.table.after(s.self, 1)
		if tt.gone {
			s.suspect(now, next, accusation{incarnation: 1, from: "accuser"})
		}
		var fx Effects
		var mine, its *member
		for now = s.probeTimer.At(); mine == nil || its == nil || mine == next || its == s.table.after(next, 1); now = now.Add(s.p.ProbeInterval) {
			mine, its = s.coordinatedTarget(now, s.self), s.coordinatedTarget(now, next)
		}
		now = now.Add(-s.p.ProbeInterval)
		if tt.suspect {
			s.suspect(now, its, accusation{incarnation: 1, from: "accuser"})
		}
		want := []string{mine.node.Name}
		if tt.stoodIn {
			want = append(want, its.node.Name)
		}
		s.Take(&fx)
		fx.Reset()
		s.probeRound(now, now)
		s.Take(&fx)
		var probed []string
		for _, e := range fx.Trace {
			if e.Kind == TraceProbeStart {
				probed = append(probed, e.Node)
			}
		}
		if !slices.Equal(probed, want) {
			t.Errorf("%+v: probed %v, want %v", tt, probed, want)
		}
	}
}

// X44: without a ProbeInterval a node sends no probe, not even after an accusation.
func TestNobodyIsProbedWithoutAnInterval(t *testing.T) {
	s, now := crowdedCore(10, func(p *Params) { p.ProbeInterval, p.PauseTolerance = 0, time.Second })
	accuseAll(s, now, 1)
	watch(s, now, 10*time.Second, func(fx *Effects) {
		for _, e := range fx.Trace {
			if e.Kind == TraceProbeStart {
				t.Errorf("%s is probed", e.Node)
			}
		}
	})
}
