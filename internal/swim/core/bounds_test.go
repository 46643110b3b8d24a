package core

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/admit"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestTableIsBounded(t *testing.T) {
	if testkit.RaceEnabled {
		t.Skip("a quarter of a million members take long under the race detector, and there is one goroutine")
	}
	s, now := loneCore(nil)
	for i := s.table.Len(); i < swim.MaxMembers-1; i++ {
		s.table.Insert(&swim.Record{Node: swim.Node{Name: fmt.Sprint(i)}}, 1, now)
	}
	s.handleAlive(now, testkit.Alive("last", 1, 9))
	if s.table.Len() != swim.MaxMembers {
		t.Fatalf("%d members, and the last was refused", s.table.Len())
	}
	s.handleAlive(now, testkit.Alive("gossiped", 1, 9))
	s.Merge(now, Origin{}, []wire.NodeState{{Name: []byte("merged"), Addr: []byte{10, 0, 0, 9}, Port: 7946, Incarnation: 1, Vsn: []byte{1, 5, 2, 0, 0, 0}}})
	if s.table.Len() != swim.MaxMembers {
		t.Errorf("%d members", s.table.Len())
	}
	again := testkit.Alive("last", 1, 9)
	again.Incarnation = 2
	s.handleAlive(now, again)
	if s.table.Named("last").Incarnation() != 2 {
		t.Error("a full table takes no updates about its members")
	}
}

func TestRelaysAreBounded(t *testing.T) {
	s, now := loneCore(nil)
	s.handleAlive(now, testkit.Alive("b", 1, 9))
	b := s.table.Named("b").Endpoint()
	ask := func() {
		s.handleIndirectPing(now, &b, &wire.IndirectPing{
			Node: []byte("c"), Target: []byte{10, 0, 0, 8}, Port: 7946,
			SourceNode: []byte("b"), SourceAddr: []byte{10, 0, 0, 9}, SourcePort: 7946,
		})
	}
	for range maxRelays + 1 {
		ask()
	}
	if s.awaited.waits().relays != maxRelays {
		t.Errorf("%d relays", s.awaited.waits().relays)
	}
	now = pass(s, now, s.p.ProbeTimeout)
	ask()
	if s.awaited.waits().relays != 1 {
		t.Errorf("%d relays when their time is over and one more has come", s.awaited.waits().relays)
	}
}

// A seed can have hundreds of addresses, and each can take TCPTimeout.
func TestSeedsAreTriedOneAtATime(t *testing.T) {
	s, now := loneCore(nil)
	s.RememberSeeds(now, []swim.Seed{{Arg: "seed"}})
	var tried []swim.DialID
	count := func(fx *swim.Effects) {
		for _, d := range fx.Dials {
			if d.Kind == swim.DialSeed {
				tried = append(tried, d.ID)
			}
		}
	}
	now = observe(s, now, time.Hour, count)
	if len(tried) != 1 {
		t.Fatalf("%d tried in an hour, and none is done", len(tried))
	}
	s.Dialed(now, tried[0], false)
	observe(s, now, 2*s.p.HealInterval, count)
	if len(tried) != 2 {
		t.Errorf("%d tried when the first was done", len(tried))
	}
}

// Members of another cluster may gossip to this node, because it has the address of a crashed member of their
// cluster.
func TestUpdatesFromNonMembersAreIgnored(t *testing.T) {
	const b, otherPort, nonMember, second, third = "10.0.0.2:7946", "10.0.0.2:1", "10.0.0.7:1", "10.0.0.8:1", "10.0.0.9:1"
	for _, tt := range []struct {
		pings    []string // where pings in the name of b have come from
		ago      time.Duration
		sender   string // where the update comes from
		custom   bool   // the transport
		accepted bool
	}{
		{sender: b, accepted: true},
		{sender: nonMember},
		{sender: "10.0.0.1:1"}, // the host of this node
		{sender: otherPort, accepted: true},
		{pings: []string{b}, sender: otherPort},
		{pings: []string{b}, sender: otherPort, custom: true, accepted: true},
		{pings: []string{b, otherPort}, sender: "10.0.0.2:2", accepted: true},
		{pings: []string{otherPort}, sender: nonMember},
		{pings: []string{nonMember}, sender: nonMember, accepted: true},
		{pings: []string{nonMember, nonMember}, sender: third},
		{pings: []string{nonMember, second}, sender: third, accepted: true},
		{pings: []string{nonMember, second}, ago: time.Minute, sender: second},
		{pings: []string{b, otherPort}, ago: time.Minute, sender: otherPort},
	} {
		s, now := loneCore(func(p *swim.Params) { p.SendsFromOwnPort = !tt.custom })
		s.handleAlive(now, testkit.Alive("b", 1, 2))
		for _, from := range tt.pings {
			s.Handle(now, &swim.Message{Type: wire.TypePing, From: swim.Endpoint{Addr: netip.MustParseAddrPort(from)},
				Ping: wire.Ping{SeqNo: 1, SourceAddr: []byte{10, 0, 0, 2}, SourcePort: 7946, SourceNode: []byte("b")}})
		}
		for _, name := range []string{"b", "c"} {
			s.Handle(now.Add(tt.ago), &swim.Message{Type: wire.TypeAlive, Alive: *testkit.Alive(name, 7, 3), From: swim.Endpoint{Addr: netip.MustParseAddrPort(tt.sender)}})
		}
		if newMember, claim := s.table.Named("c") != nil, len(s.claims) > 0; newMember != tt.accepted || claim != tt.accepted {
			t.Errorf("%+v: accepts a new member: %v, a new address: %v", tt, newMember, claim)
		}
	}
}

func TestUpdateFromANonMemberCausesADialWithAName(t *testing.T) {
	for from, want := range map[string]string{"10.0.0.3:7946": "c", "10.0.0.9:7946": "b"} {
		s, now := loneCore(func(p *swim.Params) { p.RequiresNames = true })
		s.handleAlive(now, testkit.Alive("b", 1, 2))
		s.Handle(now, &swim.Message{Type: wire.TypeAlive, Alive: *testkit.Alive("c", 1, 3), From: swim.Endpoint{Addr: netip.MustParseAddrPort(from)}})
		if dials := s.fx.Dials; len(dials) != 1 || dials[0].To.Name != want || !dials[0].Peek {
			t.Fatalf("updates about c from %s: %+v, want a look at %s", from, dials, want)
		}
		s.Dialed(now, s.fx.Dials[0].ID, true)
		if openPushPulls(s) != 0 {
			t.Errorf("the look counts as a regular push/pull")
		}
	}
}

// Updates from an unknown host are accepted as soon as a member has reported a new member on that
// host.
func TestUpdateFromANewMemberIsAccepted(t *testing.T) {
	s, now := loneCore(nil)
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	accepts := func(from string, a *wire.Alive) bool {
		s.Handle(now, &swim.Message{Type: wire.TypeAlive, Alive: *a, From: swim.Endpoint{Addr: netip.MustParseAddrPort(from)}})
		return s.table.Find(a.Node) != nil
	}
	const b, c = "10.0.0.2:7946", "10.0.0.3:7946"
	if accepts(c, testkit.Alive("d", 1, 4)) {
		t.Error("accepts c before it is a member")
	}
	if !accepts(b, testkit.Alive("c", 1, 3)) || !accepts(c, testkit.Alive("d", 1, 4)) {
		t.Error("does not accept b about c, or c about d")
	}
}

// This node reads the table of a host that sends it updates about unknown members. Forged packets can
// cause that only now and then, do not keep this node from doing it later, and end no search.
func TestForgedUpdatesHaveNoLastingEffect(t *testing.T) {
	s, now := loneCore(nil)
	s.Reconciler().SetClusterID(1)
	at := netip.MustParseAddrPort("10.0.0.9:7946")
	s.RememberSeeds(now, []swim.Seed{{Arg: "10.0.0.9", Addr: at}})
	hear := func() (looks int) {
		s.Handle(now, &swim.Message{Type: wire.TypeAlive, Alive: *testkit.Alive("x", 1, 9), From: swim.Endpoint{Addr: at}})
		for _, d := range s.fx.Dials {
			if !d.Peek {
				t.Errorf("%+v tells the host about the members", d)
			}
			looks++
			other := &swim.PeerInfo{At: d.To, Cluster: make([]byte, swim.ClusterIDLen), Members: 2}
			if s.Recognize(now, d.ID, other) || s.heal.Next().IsZero() || !s.Search().NoSeed() {
				t.Error("another cluster was recognized, or the seed was forgotten")
			}
		}
		s.fx.Reset()
		return looks
	}
	looks := 0
	for range 600 {
		now = now.Add(100 * time.Millisecond)
		looks += hear()
	}
	if looks > 12 {
		t.Errorf("%d tables were read in a minute", looks)
	}
	now = now.Add(2 * s.p.PushPullInterval)
	if hear() != 1 {
		t.Error("no table was read a minute later")
	}
}

// countSent takes the effects, and counts the messages of a type that contain a name.
func countSent(s *Core, kind wire.Type, name string) (n int) {
	var fx swim.Effects
	take(s, &fx)
	for _, msg := range fx.Msgs {
		if wire.Type(msg[0]) == kind && strings.Contains(string(msg), name) {
			n++
		}
	}
	return n
}

// Most members ask only once whether a leave message is true. They must get the refutation, even if
// longer updates about forged members fill the ack.
func TestOtherUpdatesDoNotCrowdOutARefutation(t *testing.T) {
	for meta := range 100 {
		s, now := loneCore(nil)
		s.handleAlive(now, testkit.Alive("b", 1, 2))
		for i := range 30 {
			a := testkit.Alive(fmt.Sprint("invented-", i), 1, 9)
			s.handleAlive(now, a)
			a.Incarnation, a.Meta = 2, make([]byte, meta)
			s.handleAlive(now, a)
		}
		b := s.table.Named("b").Endpoint()
		s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte("me"), From: []byte("me")})
		s.handlePing(now, &b, &wire.Ping{SeqNo: 1, SourceNode: []byte("b")}, nil)
		if n := countSent(s, wire.TypeAlive, "me"); n != 1 {
			t.Fatalf("with metadata of %d bytes, b gets %d refutations", meta, n)
		}
	}
}

// A compressed packet or push/pull holds very many leave messages or suspect messages. Each can
// name a higher incarnation of the same member, which may be forged at a third party's address.
func TestQuestionsAreBounded(t *testing.T) {
	for verified, want := range map[bool]int{true: admit.MaxQuestions, false: admit.MaxUnverifiedQuestions} {
		for state, kind := range map[swim.State]wire.Type{swim.Suspect: wire.TypeSuspect, swim.Left: wire.TypeDead} {
			s, now := loneCore(func(p *swim.Params) { p.ProbeInterval = 0 })
			s.handleAlive(now, testkit.Alive("victim", 1, 2))
			m := s.table.Named("victim")
			s.setUnverified(m, !verified)
			for range 2 {
				for range 2 * admit.MaxQuestions {
					s.Merge(now, Origin{}, []wire.NodeState{{Name: []byte("victim"), Incarnation: m.Incarnation() + 1, State: int(state)}})
				}
				if n := countSent(s, kind, "victim"); n != want {
					t.Errorf("verified %v, state %d: %d packets, want %d", verified, state, n, want)
				}
				now = now.Add(time.Second)
			}
		}
	}
}

// A non-member can answer so slowly that this node is always reading one of its tables.
func TestSlowNonMemberStopsNoPushPull(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.ProbeInterval = 0 })
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	s.handleGossip(now, &swim.Endpoint{Addr: netip.MustParseAddrPort("203.0.113.1:53")}, testkit.Alive("x", 1, 9))
	for round := range 3 {
		last := s.LastDial()
		now = pass(s, now, 2*s.p.PushPullInterval)
		if s.LastDial() == last {
			t.Fatalf("no push/pull in round %d", round)
		}
		s.Dialed(now, s.LastDial(), true)
	}
}

// The malicious members answer pings, never refute, and leave the push/pulls with them open.
func TestSlowSuspectsStopNoPushPull(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.ProbeInterval = 0 })
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	for i := range 2 * maxSuspectPulls {
		malicious := testkit.Alive(fmt.Sprint("liar", i), 1, 9)
		s.handleAlive(now, malicious)
		s.handleDead(now, &wire.Dead{Incarnation: 1, Node: malicious.Node, From: []byte("x")})
		m := s.table.Find(malicious.Node)
		detailsOf(m).suspicion.finalProbe.onAck(s, now, nil)
		s.restartSuspicion(now, m, now)
	}
	if len(s.dials) != maxSuspectPulls {
		t.Errorf("%d streams, want %d", len(s.dials), maxSuspectPulls)
	}
	s.timers.Remove(&s.rounds[roundPushPull])
	s.pushPullRound(now)
	s.Dialed(now, s.LastDial(), true)
	if !s.rounds[roundPushPull].Scheduled() {
		t.Error("no further round is planned")
	}
	for id := range s.dials {
		s.Dialed(now, id, false)
	}
	if s.suspectPulls != 0 || openPushPulls(s) != 0 {
		t.Errorf("%d and %d push/pulls count as in progress", s.suspectPulls, openPushPulls(s))
	}
}

// In a large cluster, two members may exchange no packet for minutes.
func TestMemberThatHasStayedIsAskedAboutItsLeaveMessage(t *testing.T) {
	s, now := loneCore(nil)
	for i := range 1000 {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("n", i), 1, 2))
	}
	m := s.table.Named("n1")
	s.setUnverified(m, true)
	now = now.Add(time.Minute)
	s.startLeaveCheck(now, m, 1, netip.AddrPort{})
	detailsOf(m).leaveCheck.onTimer(s, now)
	if countSent(s, wire.TypeDead, "n1") == 0 {
		t.Error("the member is not asked")
	}
}

// Without a limit, each dead message of a higher incarnation would begin another final probe.
func TestDeadMsgsCauseFewPings(t *testing.T) {
	c, now := crowdedCore(8, nil)
	c.Collect(new(swim.Effects))
	for i := range uint32(1000) {
		c.handleDead(now, &wire.Dead{Incarnation: 1 + i, Node: []byte("m1"), From: []byte("m2")})
	}
	if sent := len(c.fx.Datagrams); sent > 1+extraProbes {
		t.Errorf("%d packets", sent)
	}
}

// openPushPulls returns how many push/pulls of a round count as in progress.
func openPushPulls(s *Core) int {
	s.reconcile.Opened()
	return s.reconcile.Closed()
}
