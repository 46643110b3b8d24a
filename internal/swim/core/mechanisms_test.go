package core

import (
	"fmt"
	"slices"
	"testing"
	"time"
	"unsafe"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests check those bounds of the mechanisms that no script in testdata/protocol and no scenario checks.

// crowdedCore returns a core with n other members, which never answer.
func crowdedCore(n int, change func(*swim.Params)) (*Core, time.Time) {
	s, now := loneCore(change)
	for i := range n {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 1, byte(i)))
	}
	return s, pass(s, now, time.Second)
}

// suspectAll gives the core a suspect message about each other member.
func suspectAll(s *Core, now time.Time, incarnation uint32) {
	for _, m := range s.table.All() {
		if m != s.self {
			s.handleSuspect(now, &wire.Suspect{Incarnation: incarnation, Node: []byte(m.Name()), From: []byte("accuser")})
		}
	}
}

// take moves the effects of s into fx, which must be empty. The next effects use the memory of fx.
func take(s *Core, fx *swim.Effects) {
	own := s.Collect(fx)
	*own, *fx = *fx, *own
	s.Collect(own)
}

// observe lets time pass, and calls f with the effects of each step.
func observe(s *Core, now time.Time, d time.Duration, f func(*swim.Effects)) time.Time {
	var fx swim.Effects
	look := func() { take(s, &fx); f(&fx); fx.Reset() }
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

func countTraces(fx *swim.Effects, kind swim.TraceKind) (n int) {
	for _, e := range fx.Trace {
		if e.Kind == kind {
			n++
		}
	}
	return n
}

// A node sends one round per GossipInterval on average, however fast members join. New members and
// other updates each get a burst of Burst rounds beyond that. A round has GossipNodes packets.
func TestGossipBurstsAreBounded(t *testing.T) {
	s, now := crowdedCore(40, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 })
	now = pass(s, now, gossip.Burst*s.p.GossipInterval)
	rounds := func(lasts time.Duration, happen func(i int)) (rounds int) {
		end := now.Add(lasts)
		for i := 0; now.Before(end); i++ {
			happen(i)
			now = observe(s, now, time.Millisecond, func(fx *swim.Effects) {
				if countTraces(fx, swim.TraceGossip) == 0 {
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
	if most := gossip.Burst + int(lasts/s.p.GossipInterval) + 1; joining > most || joining < most-2 {
		t.Errorf("%d rounds about new members in %v, want %d", joining, lasts, most)
	}
	updating := rounds(lasts, func(int) { s.UpdateMeta(now, []byte(now.String())) })
	if most := gossip.Burst + int(lasts/s.p.GossipInterval) + 1; updating > most || updating < most-2 {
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

// After a burst for new members and a burst for other updates, the remaining updates do not wait
// until both budgets have recovered.
func TestBurstsDoNotHoldUpTheRest(t *testing.T) {
	s, now := crowdedCore(300, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 })
	now = pass(s, now, 2*gossip.Burst*s.p.GossipInterval)
	for i := range 600 {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("new", i), 1, byte(i)))
		now = pass(s, now, time.Millisecond)
	}
	for i := range 100 {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 2, byte(i)))
		now = pass(s, now, 5*time.Millisecond)
	}
	rest, longest := s.gossip.Len(), time.Duration(0)
	for last := now; s.gossip.Len() > 0; {
		now = observe(s, now, time.Millisecond, func(fx *swim.Effects) {
			if countTraces(fx, swim.TraceGossip) > 0 {
				last = now
			}
		})
		longest = max(longest, now.Sub(last))
		if longest > time.Minute {
			break
		}
	}
	if most := (gossip.Overdraft + 1) * s.p.GossipInterval; rest < 100 || longest > most {
		t.Errorf("%d updates left to send; a round came after %v, want %v at most", rest, longest, most)
	}
}

// However many members are suspected, a node begins one probe and at most extraProbes more in an
// interval. (After an isolation it restarts probes, which are not counted here.)
func TestProbesOfAnIntervalAreBounded(t *testing.T) {
	s, now := crowdedCore(60, func(p *swim.Params) { p.PushPullInterval, p.Off = 0, swim.MechIsolation })
	now = pass(s, now, time.Second)
	start, most := 0, 0
	for i := range 20 {
		s.health.AnySuspicionRefuted(time.Time{})
		suspectAll(s, now, uint32(i+1))
		start = 0
		now = observe(s, now, s.p.ProbeInterval, func(fx *swim.Effects) { start += countTraces(fx, swim.TraceProbeStart) })
		most = max(most, start)
		for _, m := range s.table.All() { // they refute, to be suspected again
			if m != s.self {
				s.handleAlive(now, testkit.Alive(m.Name(), uint32(i+2), byte(m.Record().Addr[3])))
			}
		}
	}
	// One of these seconds may hold the end of one interval and the probes of the next.
	if limit := 1 + 2*extraProbes; most > limit || most < 1+extraProbes {
		t.Errorf("%d probes in an interval, want %d to %d", most, 1+extraProbes, limit)
	}
}

// The ack tells a suspect its state in one message, whether it is suspect, dead or left.
func TestAttachedStateIsOneMessage(t *testing.T) {
	for _, state := range []swim.State{swim.Alive, swim.Suspect, swim.Dead, swim.Left} {
		s, now := crowdedCore(2, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 })
		b := s.table.Named("m1")
		n := b.Record().Copy()
		n.State = state
		s.table.Set(b, n, now)
		s.ForgetUpdates()
		s.fx.Reset()
		source := b.Endpoint()
		s.handlePing(now, &source, &wire.Ping{SeqNo: 1, Node: []byte("me"), SourceAddr: n.Addr, SourcePort: n.Port, SourceNode: []byte("m1")}, nil)
		want := 2
		if state == swim.Alive {
			want = 1
		}
		if len(s.fx.Datagrams) != 1 || len(s.fx.Msgs) != want {
			t.Errorf("%v: %d packets, %d messages, want 1 and %d", state, len(s.fx.Datagrams), len(s.fx.Msgs), want)
		}
	}
}

// With a PauseTolerance, about 2(k+1) members probe a suspect at once. So this node probes only a fraction of
// the suspects.
func TestFewProbeASuspectThemselves(t *testing.T) {
	s, now := crowdedCore(200, func(p *swim.Params) {
		p.PauseTolerance, p.PushPullInterval = 1500*time.Millisecond, 0
		p.Off |= swim.MechFollowUp
	})
	looked, suspected := 0, 0
	for i := range 10 {
		suspectAll(s, now, uint32(i+1))
		suspected += s.table.Len() - 1
		looked += countTraces(s.fx, swim.TraceProbeStart)
		for _, m := range s.table.All() {
			if m == s.self {
				continue
			}
			if sp := detailsOf(m).suspicion; sp.min != s.p.PauseTolerance {
				t.Fatalf("the shortest timeout is %v, want the PauseTolerance", sp.min)
			}
			s.handleAlive(now, testkit.Alive(m.Name(), uint32(i+2), m.Record().Addr[3]))
			if p := detailsOf(m).probe; p != nil {
				p.end(s, now, 0)
			}
		}
		s.fx.Reset()
	}
	k, _, _ := s.p.SuspicionTimes(s.table.Len())
	if mean := suspected * 2 * (k + 1) / s.table.Len(); looked < mean/2 || looked > 2*mean {
		t.Errorf("%d of %d suspect messages made this node probe the suspect, want about %d", looked, suspected, mean)
	}
}

// Evidence costs memory only up to a limit, about one member and in all.
func TestEvidenceIsBounded(t *testing.T) {
	s, now := loneCore(nil)
	insert := func(name string) *member {
		return s.table.Insert(&swim.Record{Node: swim.Node{Name: name, Addr: []byte{10, 0, 0, 2}, Port: 1}}, 1, now)
	}
	first := insert("first")
	for i := range maxEvidence + 5 {
		s.recordEvidence(now, first, swim.Evidence{N: i})
	}
	if got := historyOf(first).evidence; len(got) != maxEvidence || got[0].N != 5 {
		t.Errorf("%d pieces, from %d on", len(got), got[0].N)
	}
	for i := range maxExplained - 1 {
		s.recordEvidence(now, insert(fmt.Sprint(i)), swim.Evidence{})
	}
	if len(s.explained) != maxExplained || len(historyOf(first).evidence) == 0 {
		t.Fatalf("%d members with evidence, %d pieces about the first", len(s.explained), len(historyOf(first).evidence))
	}
	for range 2 {
		s.recordEvidence(now, insert("one more"), swim.Evidence{})
		s.recordEvidence(now, first, swim.Evidence{})
	}
	with := 0
	for _, m := range s.table.All() {
		if len(historyOf(m).evidence) > 0 {
			with++
		}
	}
	if with != maxExplained || len(s.explained) != maxExplained {
		t.Errorf("%d members with evidence, %d in the list, want %d", with, len(s.explained), maxExplained)
	}
	if size := unsafe.Sizeof(swim.Evidence{}); size > 72 {
		t.Errorf("a piece takes %d bytes, more than the comment of maxExplained says", size)
	}
	// A reaped member keeps no evidence.
	for _, m := range s.table.All() {
		if m != s.self {
			n := m.Record().Copy()
			n.State = swim.Dead
			s.table.Set(m, n, now)
		}
	}
	s.reap(now.Add(time.Hour))
	if s.table.Len() != 1 || len(s.explained) != 0 {
		t.Errorf("%d members, %d with evidence, when all are forgotten", s.table.Len(), len(s.explained))
	}
}

// A confirmation is sent half as often as the first suspect message, unless more transmissions of
// that suspect message are left.
func TestConfirmationsAreQuiet(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.ProbeInterval, p.Off = time.Hour, swim.MechFollowUp|swim.MechUnverified })
	for i := range 40 {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 1, byte(10+i)))
	}
	now = pass(s, now, time.Minute)
	m, limit := s.table.Named("m1"), s.pacer.TransmitLimit()
	for _, c := range []struct {
		from string
		made int // transmissions that count as made
	}{{"first", 0}, {"second", 0}, {"third", limit / 2}} {
		s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte("m1"), From: []byte(c.from)})
		if m.Update == nil || *m.Update.Value.From != c.from || m.Update.Transmits() != c.made {
			t.Errorf("%s accuser: %+v, want %d of %d transmissions made", c.from, m.Update, c.made, limit)
		}
		if c.from == "second" {
			now = pass(s, now, time.Minute)
		}
	}
}

// X44: a node whose target is suspect also probes the first alive member in the row of their targets.
func TestTheGoneHaveAStandIn(t *testing.T) {
	for suspects := range 4 {
		s, now := loneCore(func(p *swim.Params) { p.Off = swim.MechFollowUp })
		for i := range 10 { // a row among 11 members passes all of them
			s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 1, byte(10+i)))
		}
		now = s.rounds[roundProbe].At()
		m := s.coordinatedTarget(now, s.self)
		want := []string{m.Name()}
		for range suspects {
			s.suspect(now, m, suspectMsg{incarnation: 1, from: "accuser"})
			m = s.coordinatedTarget(now, m)
		}
		if suspects > 0 {
			want = append(want, m.Name())
		}
		var fx swim.Effects
		take(s, &fx)
		fx.Reset()
		s.probeRound(now, now)
		take(s, &fx)
		var probed []string
		for _, e := range fx.Trace {
			if e.Kind == swim.TraceProbeStart {
				probed = append(probed, e.Node)
			}
		}
		if !slices.Equal(probed, want) {
			t.Errorf("%d suspects in a row: probed %v, want %v", suspects, probed, want)
		}
	}
}

// Suspect messages are passed on only while many members fail and none refutes, and in one round of
// packets at most.
func TestPassingOnIsBounded(t *testing.T) {
	for _, tt := range []struct {
		suspects int
		after    time.Duration
		refutes  bool
		packets  int
	}{
		{suspects: 25, after: 3 * time.Second, packets: 1},
		{suspects: 150, after: 3 * time.Second, packets: 3},
		{suspects: 15, after: 3 * time.Second},
		{suspects: 25, after: time.Second},
		{suspects: 25, after: 5 * time.Second},
		{suspects: 25, after: 3 * time.Second, refutes: true},
	} {
		s, now := loneCore(nil)
		for i := range 200 {
			s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 1, byte(10+i)))
		}
		for i := range tt.suspects {
			s.suspect(now, s.table.After(s.self, 1+i), suspectMsg{incarnation: 1, from: "accuser"})
		}
		if tt.refutes {
			s.health.AnySuspicionRefuted(now)
		}
		var fx swim.Effects
		take(s, &fx)
		fx.Reset()
		s.forwardFailures(now.Add(tt.after))
		take(s, &fx)
		next := s.table.After(s.self, 1+tt.suspects).Endpoint()
		if len(fx.Datagrams) != tt.packets || slices.ContainsFunc(fx.Datagrams, func(d swim.Datagram) bool { return d.To != next }) {
			t.Errorf("%+v: sent %v, and the next alive member is %v", tt, fx.Datagrams, next)
		}
	}
}

// X44: without a ProbeInterval a node sends no probe, not even after a suspect message.
func TestNobodyIsProbedWithoutAnInterval(t *testing.T) {
	s, now := crowdedCore(10, func(p *swim.Params) { p.ProbeInterval, p.PauseTolerance = 0, time.Second })
	suspectAll(s, now, 1)
	observe(s, now, 10*time.Second, func(fx *swim.Effects) {
		for _, e := range fx.Trace {
			if e.Kind == swim.TraceProbeStart {
				t.Errorf("%s is probed", e.Node)
			}
		}
	})
}
