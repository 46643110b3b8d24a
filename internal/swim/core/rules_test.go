package core

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/admit"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// loneCore is a core called "me" that knows nobody, at 10.0.0.1.
func loneCore(change func(p *swim.Params)) (*Core, time.Time) {
	p := swim.LAN()
	p.Name = "me"
	p.Off = swim.MechUnverified // the members that tests bring by gossip count as verified
	if change != nil {
		change(&p)
	}
	s := New(p, simnet.NewRand(1, 1))
	now := protocolStart
	s.Start(now, &swim.Node{Name: "me", Addr: []byte{10, 0, 0, 1}, Port: 7946, PMin: 1, PMax: 5, PCur: 2})
	return s, now
}

// X27: pings in the name of this node, or again and again in the name of one member, do not
// use up the updates for others.
func TestForgedPingsDoNotUseUpUpdates(t *testing.T) {
	s, now := loneCore(nil)
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	s.handleAlive(now, testkit.Alive("c", 1, 3))
	before := s.table.Named("c").Update.Transmits()
	from := swim.Endpoint{Addr: netip.MustParseAddrPort("203.0.113.1:53")}
	for i := range uint32(100) {
		for name, addr := range map[string][]byte{"me": {10, 0, 0, 1}, "b": {10, 0, 0, 2}} {
			s.handlePing(now, &from, &wire.Ping{SeqNo: i, SourceNode: []byte(name), SourceAddr: addr, SourcePort: 7946}, nil)
			s.handleIndirectPing(now, &from, &wire.IndirectPing{SeqNo: i, Node: []byte(name), Target: addr, Port: 7946})
		}
	}
	queued := s.table.Named("c").Update
	if queued == nil || queued.Transmits() > before+1 {
		t.Errorf("b was told more than once: %+v", queued)
	}
}

// pass lets time pass. The core receives nothing, and its effects are dropped.
func pass(s *Core, now time.Time, d time.Duration) time.Time {
	return observe(s, now, d, func(*swim.Effects) {})
}

// H47: a ping in the name of a member that is gone, or a request to ping that member, uses up no gossip.
func TestGossipIsNotWastedOnTheGone(t *testing.T) {
	for _, gone := range []bool{false, true} {
		s, now := loneCore(nil)
		s.handleAlive(now, testkit.Alive("b", 1, 2))
		s.handleAlive(now, testkit.Alive("c", 1, 3))
		if gone {
			s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte("b"), From: []byte("b")})
			s.acceptLeave(now, s.table.Named("b"))
		}
		var fx swim.Effects
		take(s, &fx)
		from := swim.Endpoint{Addr: netip.MustParseAddrPort("203.0.113.1:53")}
		b := []byte{10, 0, 0, 2}
		s.handlePing(now, &from, &wire.Ping{SeqNo: 1, SourceNode: []byte("b"), SourceAddr: b, SourcePort: 7946}, nil)
		s.handleIndirectPing(now, &from, &wire.IndirectPing{SeqNo: 2, Node: []byte("b"), Target: b, Port: 7946})
		s.handleIndirectPing(now, &from, &wire.IndirectPing{SeqNo: 3, Node: []byte("d"), Target: []byte{10, 0, 0, 4}, Port: 7946, Nack: true, SourceNode: []byte("b"), SourceAddr: b, SourcePort: 7946})
		told := 0
		observe(s, now, s.p.ProbeTimeout-1, func(fx *swim.Effects) {
			for _, d := range fx.Datagrams {
				if d.Gossip {
					continue // a round of gossip
				}
				for _, msg := range fx.Msgs[d.Lo:d.Hi] {
					if wire.Type(msg[0]) == wire.TypeAlive {
						told++
					}
				}
			}
		})
		if (told == 0) != gone {
			t.Errorf("gone: %v, and it was told %d times of others", gone, told)
		}
	}
}

// R4 (ml#311, ml#345): a node that was killed at incarnation 100 and starts
// again at 1 finds out from the first exchange, and refutes above 100.
func TestRestartBelowItsOldIncarnation(t *testing.T) {
	old, now := loneCore(nil)
	old.handleAlive(now, testkit.Alive("b", 100, 2))
	reborn, _ := loneCore(nil)
	reborn.handleAlive(now, testkit.Alive("me", 100, 1))
	if reborn.incarnation != 100+swim.SuccessorStep { // see mayBeSuccessor
		t.Errorf("at incarnation %d after it heard of its old life", reborn.incarnation)
	}
	reborn.handleDead(now, &wire.Dead{Incarnation: 450, Node: []byte("me"), From: []byte("b")})
	if reborn.incarnation != 451 || reborn.self.Gone() {
		t.Errorf("at incarnation %d after its old death, state %d", reborn.incarnation, reborn.self.State())
	}
	// R71: the node also refutes the leave message of its former process.
	reborn.handleDead(now, &wire.Dead{Incarnation: 500, Node: []byte("me"), From: []byte("me")})
	if reborn.incarnation != 501 || reborn.self.Gone() {
		t.Errorf("at incarnation %d after its old leave message, state %d", reborn.incarnation, reborn.self.State())
	}
	// R18 (scylladb#5164): a node may count in seconds since 1970, and its clock may be wrong.
	seconds := uint32(now.Unix()) + maxJump - refuteRoom
	old.handleAlive(now, testkit.Alive("b", seconds, 2))
	if got := old.table.Named("b").Incarnation(); got != seconds {
		t.Errorf("b is at %d", got)
	}
}

// R6 (ml#253, consul#11970): ten thousand members come and go, and nothing of
// them stays. R41 (am#5186) and R7 are the same case with members that fail.
func TestMembersThatCameAndWentLeaveNothingBehind(t *testing.T) {
	testkit.Long(t)
	for _, how := range []string{"left", "failed"} {
		s, now := loneCore(nil)
		for i := range 10000 {
			name := fmt.Sprint("n", i)
			s.handleAlive(now, testkit.Alive(name, 1, 2))
			from := name
			if how == "failed" {
				from = "other"
			}
			s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte(name), From: []byte(from)})
			now = pass(s, now, 100*time.Millisecond)
		}
		if n := s.table.Len(); n > 1+1200 {
			t.Errorf("%s: %d entries while the last minute is remembered", how, n)
		}
		pass(s, now, 5*time.Minute)
		w := s.awaited.waits()
		if s.table.Len() != 1 {
			t.Errorf("%s: %d entries in the table, want only the node itself", how, s.table.Len())
		}
		if s.Check() != nil {
			t.Errorf("%s: invariants broken: %v", how, s.Check())
		}
		if s.Queued() != 0 {
			t.Errorf("%s: %d messages queued, want 0", how, s.Queued())
		}
		if w.probes+w.finalProbes != 0 {
			t.Errorf("%s: %d probes and %d final probes wait, want none; %d streams, %d lost members", how, w.probes, w.finalProbes, len(s.dials), len(s.heal.Members()))
		}
	}
}

// H23: an old alive message brings a reaped member back. The member is dead again after one suspicion.
func TestStaleClaimOfLifeDoesNotLast(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.HealInterval, p.Off = 0, swim.MechIsolation })
	s.handleAlive(now, testkit.Alive("ghost", 1, 2))
	pass(s, now, time.Minute)
	if m := s.table.Named("ghost"); m != nil && !m.Gone() {
		t.Errorf("the ghost is still %s after a minute", m.State())
	}
}

// R12 (atomix#962): suspect messages and deaths add no member to the table.
func TestSuspectMsgsMakeNobodyKnown(t *testing.T) {
	s, now := loneCore(nil)
	s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte("x"), From: []byte("y")})
	s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte("x"), From: []byte("y")})
	s.Merge(now, Origin{}, []wire.NodeState{
		{Name: []byte("y"), Addr: []byte{10, 0, 0, 2}, Port: 1, Incarnation: 1, State: int(swim.Dead), Vsn: []byte{1, 5, 2, 0, 0, 0}},
		{Name: []byte("z"), Addr: []byte{10, 0, 0, 3}, Port: 1, Incarnation: 1, State: int(swim.Left), Vsn: []byte{1, 5, 2, 0, 0, 0}},
	})
	if s.table.Len() != 1 {
		t.Errorf("%d entries", s.table.Len())
	}
}

// X31: a member without a name could neither be probed nor suspected, and would stay for ever.
func TestMembersWithoutANameAreDropped(t *testing.T) {
	s, now := loneCore(nil)
	a := testkit.Alive("", 1, 2)
	s.handleAlive(now, a)
	s.Merge(now, Origin{}, []wire.NodeState{{Addr: a.Addr, Port: a.Port, Incarnation: 1, Vsn: a.Vsn}})
	if s.table.Len() != 1 {
		t.Errorf("%d members", s.table.Len())
	}
}

// A dead message that does not name its sender is passed on once (found by
// FuzzCoreMessages), and names too long for a packet are refused.
func TestNamelessDeadMsgIsPassedOnOnce(t *testing.T) {
	s, now := loneCore(nil)
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	for i := range 5 {
		s.ForgetUpdates()
		s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte("b")})
		if want := min(1, 1-i); s.Queued() != max(0, want) {
			t.Errorf("time %d: %d messages queued", i, s.Queued())
		}
	}
	long := bytes.Repeat([]byte("x"), swim.MaxNameLen+1)
	s.handleAlive(now, testkit.Alive("c", 1, 3))
	s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte("c"), From: long})
	s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte("c"), From: long})
	if got := s.table.Named("c").State(); got != swim.Alive {
		t.Errorf("c is %s", got)
	}
}

// H8: nodes started at the same moment do not act in step.
func TestNodesStartedTogetherAreOutOfPhase(t *testing.T) {
	seen := map[time.Time]bool{}
	for i := range 20 {
		p := swim.LAN()
		p.Name = "me"
		s := New(p, simnet.NewRand(uint64(i), 1))
		s.Start(protocolStart, &swim.Node{Name: "me", Addr: []byte{10, 0, 0, 1}, Port: 7946})
		seen[s.rounds[roundProbe].At()] = true
	}
	if len(seen) < 19 {
		t.Errorf("%d phases among 20 nodes", len(seen))
	}
}

// H30: a sequence number that is in use is not given out again.
func TestSequenceNumbersInUseAreSkipped(t *testing.T) {
	s, _ := loneCore(nil)
	numbers := []uint32{7, 7, 0, 8}
	s.pings.newSeq = func() (n uint32) {
		n, numbers = numbers[0], numbers[1:]
		return n
	}
	if first, second := s.awaitAck(&reconnectPing{}), s.awaitAck(&reconnectPing{}); first != 7 || second != 8 {
		t.Errorf("numbers %d and %d", first, second)
	}
}

// X33: acks for numbers that count up do not hide a crash, because pings have random
// numbers.
func TestBlindAcksHideNoCrash(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.Off |= swim.MechIsolation })
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	for range 600 { // a minute
		for seq := range uint32(1000) {
			s.handleAck(now, &swim.Message{Received: now, Ack: wire.Ack{SeqNo: seq}})
		}
		now = pass(s, now, 100*time.Millisecond)
	}
	if m := s.table.Named("b"); m != nil && !m.Gone() {
		t.Errorf("b is %s", m.State())
	}
}

// H32: a member has the port that it announces, whatever protocol version it speaks.
func TestPortsOfOldSpeakersAreTheirOwn(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.ProtocolVersion, p.BindPort = 1, 1234 })
	a := testkit.Alive("b", 1, 2)
	a.Vsn, a.Port = []byte{1, 2, 1, 0, 0, 0}, 777
	s.handleAlive(now, a)
	if got := s.table.Named("b").Record().Port; got != 777 {
		t.Errorf("port %d", got)
	}
}

// R68 (actor-ts#138), H49: forged names make the table grow slowly; members
// learned of by push/pull are counted apart, so no real member is kept out for long.
func TestNewMembersByGossipAreBounded(t *testing.T) {
	s, now := loneCore(nil)
	var fx swim.Effects
	forge := func(from, n int) {
		for i := range n {
			s.handleAlive(now, testkit.Alive(fmt.Sprint("forged", from+i), 1, 2))
			take(s, &fx)
			fx.Reset()
		}
	}
	forge(0, 3*admit.MaxNewMembers)
	if got := s.table.Len(); got != 1+admit.MaxNewMembers {
		t.Errorf("%d entries, want %d", got, 1+admit.MaxNewMembers)
	}
	a := testkit.Alive("real", 1, 3)
	s.Merge(now, Origin{}, []wire.NodeState{{Name: a.Node, Addr: a.Addr, Port: a.Port, Incarnation: 1, Vsn: a.Vsn}})
	if s.table.Named("real") == nil {
		t.Error("forged gossip keeps out what a push/pull brings")
	}
	s.handleAlive(now, testkit.Alive("late", 1, 4))
	if s.table.Named("late") != nil {
		t.Error("a new member beyond the limit was admitted")
	}
	now = now.Add(admit.NewMemberWindow)
	s.handleAlive(now, testkit.Alive("late", 1, 4))
	if s.table.Named("late") == nil {
		t.Error("kept out a minute later")
	}
}

// In a mass start more new members come than a non-member may forge. Their answers show that they
// are real.
func TestNewMembersThatAnswerMakeRoom(t *testing.T) {
	for _, test := range []struct{ answerEvery, want int }{
		{0, admit.MaxNewMembers},
		{admit.EarnedByAnswer, admit.MaxNewMembers + admit.MaxEarned},
		{1, admit.MaxNewMembers + admit.MaxEarned},
	} {
		s, now := loneCore(func(p *swim.Params) { p.Off = 0 })
		now = now.Add(admit.NewMemberWindow) // a node that has just started pings nobody first
		var fx swim.Effects
		for i := range 2 * (admit.MaxNewMembers + admit.MaxEarned) {
			name := fmt.Sprint("new", i)
			s.handleAlive(now, testkit.Alive(name, 1, 2))
			if m := s.table.Named(name); m != nil && test.answerEvery > 0 && i%test.answerEvery == 0 {
				s.verifyByAck(m)
			}
			take(s, &fx)
			fx.Reset()
		}
		if got := s.table.Len() - 1; got != test.want {
			t.Errorf("one in %d answers: %d new members, want %d", test.answerEvery, got, test.want)
		}
	}
}

// One push/pull of a non-member must not fill the table for hours. A node that joins this one is admitted all
// the same, and a join of this node has no limit.
func TestNewMembersByPushPullAreBounded(t *testing.T) {
	s, now := loneCore(nil)
	merge := func(asked bool, names string, n int) (came int) {
		var table []wire.NodeState
		for i := range n {
			a := testkit.Alive(fmt.Sprint(names, i), 1, 2)
			table = append(table, wire.NodeState{Name: a.Node, Addr: a.Addr, Port: a.Port, Incarnation: 1, Vsn: a.Vsn})
		}
		before := s.table.Len()
		origin, _ := s.BeginMerge(netip.Addr{}, asked, nil, n)
		s.Merge(now, origin, table)
		return s.table.Len() - before
	}
	if came := merge(false, "forged", 3*admit.MaxNewMembers); came != admit.MaxNewMembers {
		t.Errorf("%d members came, want %d", came, admit.MaxNewMembers)
	}
	if came := merge(false, "joiner", 1); came != 1 {
		t.Error("a node that joins was refused")
	}
	if came := merge(true, "cluster", 3*admit.MaxNewMembers); came != 3*admit.MaxNewMembers {
		t.Errorf("a join brought %d members, want %d", came, 3*admit.MaxNewMembers)
	}
}

// R50 (ml#299): user broadcasts get their share of packets, however many updates about members wait.
func TestUsersGetTheirShareOfGossip(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.UserGossip = true })
	var fx swim.Effects
	for i := range 500 {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("a-rather-long-name-of-a-member-", i), 1, 2))
	}
	take(s, &fx)
	fx.Reset()
	s.gossipRound(now.Add(s.p.GossipInterval))
	take(s, &fx)
	most := 0
	for _, d := range fx.Datagrams {
		if d.Gossip {
			most = max(most, d.Room)
		}
	}
	if most < s.p.PacketRoom/2-100 {
		t.Errorf("%d bytes for users in the roomiest packet of %d", most, s.p.PacketRoom)
	}
}

// The alive message before a leave message is omitted if both would not fit into one packet.
func TestLeaveMessagesFitIntoAPacket(t *testing.T) {
	for length, told := range map[int]bool{100: true, 800: false} {
		s, now := loneCore(nil)
		s.handleAlive(now, testkit.Alive("b", 1, 9))
		n := s.self.Record().Copy()
		n.Meta = make([]byte, length)
		s.table.Set(s.self, n, now)
		s.p.PacketRoom = 600
		s.Leave(now)
		var fx swim.Effects
		take(s, &fx)
		d := fx.Datagrams[len(fx.Datagrams)-1]
		alive := slices.ContainsFunc(fx.Msgs[d.Lo:d.Hi], func(msg []byte) bool { return wire.Type(msg[0]) == wire.TypeAlive })
		if last := fx.Msgs[d.Hi-1]; alive != told || wire.Type(last[0]) != wire.TypeDead {
			t.Errorf("metadata of %d bytes: %d messages", length, d.Hi-d.Lo)
		}
	}
}

// Serf tells a new member, in the user state of its join, which events are too old for it. The new
// member would take an old event for a new one if the event arrived before that state.
func TestNewMembersGetUserMessagesAfterTheirJoin(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.UserGossip = true })
	var fx swim.Effects
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	for _, tt := range []struct {
		after time.Duration
		users bool
	}{{s.p.GossipInterval / 10, false}, {s.p.GossipInterval, true}} {
		fx.Reset()
		take(s, &fx)
		fx.Reset()
		s.gossipRound(now.Add(tt.after))
		take(s, &fx)
		if len(fx.Datagrams) == 0 {
			t.Fatalf("no gossip after %v", tt.after)
		}
		for _, d := range fx.Datagrams {
			if d.Gossip && d.Room > 0 != tt.users {
				t.Errorf("after %v there are %d bytes for users", tt.after, d.Room)
			}
		}
	}
}

// Quick rounds to the other members must not use up a broadcast before a new member may have it. A
// new member that reads short records needs no such care.
func TestBroadcastsWaitForANewMember(t *testing.T) {
	for _, flags := range []byte{0, swim.FlagShort} {
		s, now := loneCore(func(p *swim.Params) { p.UserGossip = true })
		s.handleAlive(now, testkit.Alive("b", 1, 2))
		now = now.Add(time.Second)
		newMember := testkit.Alive("c", 1, 3)
		newMember.Vsn = append(newMember.Vsn[:6:6], flags)
		s.handleAlive(now, newMember)
		first := map[string]time.Duration{} // when each member was first offered broadcasts
		for after := time.Duration(0); after <= s.p.GossipInterval; after += time.Millisecond {
			s.Expire(now.Add(after))
			var fx swim.Effects
			take(s, &fx)
			for _, d := range fx.Datagrams {
				if _, offered := first[d.To.Name]; d.Gossip && d.Room > 0 && !offered {
					first[d.To.Name] = after
				}
			}
		}
		if len(first) != 2 || first["b"] != first["c"] || (first["c"] == s.p.GossipInterval) != (flags == 0) {
			t.Errorf("flags %d: the first broadcasts were offered after %v", flags, first)
		}
	}
}

// X19: while the transport is still sending gossip to a member, the core makes no more gossip for that member. The
// updates wait for a member that is not busy.
func TestGossipLeavesOutBusyMembers(t *testing.T) {
	for _, busy := range [][]string{nil, {"b"}, {"b", "c"}} {
		s, now := loneCore(func(p *swim.Params) { p.UserGossip = true })
		s.handleAlive(now, testkit.Alive("b", 1, 2))
		s.handleAlive(now, testkit.Alive("c", 1, 3))
		endpoints := map[swim.Endpoint]bool{}
		for _, name := range busy {
			endpoints[s.table.Named(name).Endpoint()] = true
		}
		s.SetBusy(endpoints)
		queued, told := s.Queued(), map[string]int{}
		for end := now.Add(s.p.GossipInterval); now.Before(end); now = now.Add(time.Millisecond) {
			s.Expire(now)
			var fx swim.Effects
			take(s, &fx)
			for _, d := range fx.Datagrams {
				if d.Gossip {
					told[d.To.Name]++
				}
			}
		}
		for _, name := range busy {
			if told[name] > 0 {
				t.Errorf("busy %v: %s got %d packets", busy, name, told[name])
			}
		}
		if len(busy) == 2 && s.Queued() != queued {
			t.Errorf("all are busy, and %d of %d updates are left", s.Queued(), queued)
		}
		if len(busy) < 2 && told["c"] == 0 {
			t.Errorf("busy %v: c got nothing", busy)
		}
	}
}

// All user messages of a moment can be sent within a tenth of GossipInterval. A member that is
// suspected then, or refutes then, must get them too.
func TestSuspectsGetUserMessages(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.UserGossip = true })
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	s.table.Named("b").RTT.Observe(time.Millisecond)
	now = now.Add(time.Minute)
	for _, change := range []func(){
		func() { s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte("b"), From: []byte("c")}) },
		func() { s.handleAlive(now, testkit.Alive("b", 2, 2)) },
	} {
		change()
		var fx swim.Effects
		take(s, &fx)
		fx.Reset()
		s.gossipRound(now)
		take(s, &fx)
		if len(fx.Datagrams) != 1 || fx.Datagrams[0].Room == 0 {
			t.Errorf("b is %v: datagrams = %+v, want one with room for user messages", s.table.Named("b").State(), fx.Datagrams)
		}
	}
}

// A Join that begins while a non-member's table is being merged does not make that table trusted.
func TestOverlappingMergesKeepTheirOrigins(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.Off = 0 })
	now = now.Add(time.Minute)
	nonMember, _ := s.BeginMerge(netip.MustParseAddr("192.0.2.1"), false, nil, 2)
	s.BeginMerge(netip.MustParseAddr("10.0.0.2"), true, nil, 2)
	a := testkit.Alive("invented", 1, 9)
	s.Merge(now, nonMember, []wire.NodeState{{Name: a.Node, Addr: a.Addr, Port: a.Port, Incarnation: 1, Vsn: a.Vsn}})
	if s.isVerified(now, s.table.Named("invented")) {
		t.Error("the forged member counts as verified")
	}
}
