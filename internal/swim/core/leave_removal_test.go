package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests and the scripts testdata/protocol/leave_message*.txt cover "Leave messages" in
// docs/protocol.md.

func TestRemovalIsCompleteWhenTheLastMemberHasAsked(t *testing.T) {
	s, now := loggingCore(3)
	if ticket, _ := s.AwaitRemoval(); ticket != 0 {
		t.Fatal("a node that stays waits for its removal")
	}
	s.Leave(now)
	ticket, _ := s.AwaitRemoval()
	s.ownLeave.questioned = now
	for _, member := range []byte{2, 2, 3} {
		pingBy(s, now, member, member, nil)
		done := slices.ContainsFunc(s.fx.Completed, func(c swim.Completion) bool { return c.Ticket == ticket && c.OK })
		if done != (member == 3) {
			t.Errorf("after the question of m%d: complete is %v", member, done)
		}
	}
}

// leaveMessageOf delivers the leave message of a member in a packet from sender, and returns the effects.
func (v *viewer) leaveMessageOf(name, sender string) *swim.Effects {
	v.effects()
	m := v.table.Named(name)
	dead := wire.Dead{Node: []byte(name), From: []byte(name), Incarnation: m.Incarnation()}
	v.Handle(v.now, &swim.Message{Type: wire.TypeDead, From: v.table.Named(sender).Endpoint(), Dead: dead})
	return v.effects()
}

// pingFrom delivers a ping of a member, and returns the effects.
func (v *viewer) pingFrom(name string, ping wire.Ping) *swim.Effects {
	v.effects()
	m := v.table.Named(name)
	ping.SourceNode, ping.SourceAddr, ping.SourcePort = []byte(name), m.Record().Addr, m.Record().Port
	v.Handle(v.now, &swim.Message{Type: wire.TypePing, From: m.Endpoint(), Ping: ping})
	return v.effects()
}

func (v *viewer) ack(a wire.Ack) {
	v.Handle(v.now, &swim.Message{Type: wire.TypeAck, Received: v.now, Ack: a})
}

// gossipingViewer returns the node m0, which gossips but starts no probes.
func gossipingViewer(members int) *viewer {
	v := newViewer(0, members)
	v.p.GossipInterval, v.p.ProbeInterval = 200*time.Millisecond, time.Second
	v.effects()
	return v
}

func (v *viewer) recipients() string {
	var names []string
	for _, d := range v.effects().Datagrams {
		names = append(names, d.To.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestLeaveMessageIsRepeatedToTheMembersThatHaveNotAsked(t *testing.T) {
	v := gossipingViewer(4)
	v.Leave(v.now)
	v.pingFrom("m1", wire.Ping{SeqNo: 1}) // a mere probe
	v.leaveMessageOf("m0", "m2")
	v.pingFrom("m2", wire.Ping{SeqNo: 1})
	v.selection.Pool = map[string]bool{"m1": true, "m2": true}
	v.RepeatLeave(v.now)
	if got := v.recipients(); got != "m1" {
		t.Errorf("repeated to %q", got)
	}
	v.AwaitRemoval()
	completed := 0
	for _, name := range []string{"m1", "m3", "m3"} {
		completed += len(v.pingFrom(name, wire.Ping{SeqNo: 2}).Completed)
	}
	if completed != 1 {
		t.Errorf("%d completions", completed)
	}
}

// After an outage, one member can learn of the leave from an ack, and ask before the next repeat.
func TestLeaveMessageIsRepeatedUntilAPingIsAnswered(t *testing.T) {
	for answered, want := range map[bool]string{false: "m1 m3", true: ""} {
		v := gossipingViewer(4)
		v.Leave(v.now)
		v.self.Update = nil // gossip has sent all its copies
		v.ownLeave.acked = answered
		v.leaveMessageOf("m0", "m2")
		v.pingFrom("m2", wire.Ping{SeqNo: 1})
		v.repeatOwnUpdate(v.now)
		if got := v.recipients(); got != want {
			t.Errorf("answered %v: repeated to %q, want %q", answered, got, want)
		}
	}
}

func TestLeaverTellsEachMemberOnlyInASmallCluster(t *testing.T) {
	for others, want := range map[int]int{leaveDirect: leaveDirect, leaveDirect + 1: leavePings} {
		v := gossipingViewer(1 + others)
		v.Leave(v.now)
		v.ownLeave.sendToNewMember(v.Core, v.table.Named("m1"))
		if got := len(v.effects().Datagrams); got != want {
			t.Errorf("%d of %d members are told, want %d", got, others, want)
		}
		ticket, _ := v.AwaitRemoval()
		v.leaveMessageOf("m0", "m1")
		if ticket == 0 || len(v.pingFrom("m1", wire.Ping{SeqNo: 1}).Completed) > 0 {
			t.Errorf("%d members: Leave does not wait", others)
		}
	}
}

func TestSlowAckOfALeaveMessageProlongsTheLeave(t *testing.T) {
	v := gossipingViewer(2)
	v.Leave(v.now)
	before := v.DeliveryTime()
	v.now = v.now.Add(100 * time.Millisecond)
	for seq := range v.awaited {
		v.ack(wire.Ack{SeqNo: seq})
	}
	if got := v.DeliveryTime(); got < before+100*time.Millisecond {
		t.Errorf("%v, and before the ack %v", got, before)
	}
}

func TestDirectLeaveMessageIsCheckedAtOnceAndGossipedLater(t *testing.T) {
	for _, tt := range []struct {
		members     int
		sender      string
		asks, waits bool
	}{{leaveDirect, "m1", true, true}, {leaveDirect + 1, "m1", true, false}, {leaveDirect + 1, "m2", false, false}} {
		v := gossipingViewer(tt.members)
		v.leaveMessageOf("m1", tt.sender)
		f := detailsOf(v.table.Named("m1")).leaveCheck
		if (f.seq != 0) != tt.asks {
			t.Errorf("%d members, leave message from %s: pings the member: %v, want %v", tt.members, tt.sender, f.seq != 0, tt.asks)
		}
		if f.gossipWaits != tt.waits {
			t.Errorf("%d members, leave message from %s: gossipWaits = %v, want %v", tt.members, tt.sender, f.gossipWaits, tt.waits)
		}
		if v.Queued() != 1 || !v.rounds[roundGossip].Scheduled() {
			t.Errorf("%d members, leave message from %s: %d messages queued, gossip scheduled: %v; want 1, true", tt.members, tt.sender, v.Queued(), v.rounds[roundGossip].Scheduled())
		}
	}
}

func TestUnconfirmedLeaveMessageOfTheOriginalIsGossipedOnceMore(t *testing.T) {
	for name, input := range map[string]func(*viewer, *leaveCheck){
		"a plain ack": func(v *viewer, f *leaveCheck) { v.ack(wire.Ack{SeqNo: f.seq}) },
		"no ack":      func(v *viewer, f *leaveCheck) { f.onTimer(v.Core, v.now) },
	} {
		for flags, want := range map[uint8]int{0: 1, swim.FlagWires: 0} {
			v, queued := gossipingViewer(4), 0
			m := v.table.Named("m1")
			m.Record().Flags = flags
			v.leaveMessageOf("m1", "m1")
			for range 2 {
				v.ForgetUpdates()
				input(v, detailsOf(m).leaveCheck)
				queued += v.Queued()
			}
			if queued != want {
				t.Errorf("%s, flags %d: queued %d times", name, flags, queued)
			}
		}
	}
}

func TestWhenALeaverIsWatchedForItsExit(t *testing.T) {
	for _, tt := range []struct {
		members             int
		rtt                 time.Duration
		unverified, watched bool
	}{
		{leaveDirect, time.Millisecond, false, true},
		{leaveDirect + 1, time.Millisecond, false, false},
		{4, time.Millisecond, true, false},
		{4, 0, false, false},
		{4, time.Second, false, false},
	} {
		v := gossipingViewer(tt.members)
		m := v.table.Named("m1")
		v.setUnverified(m, tt.unverified)
		if tt.rtt > 0 {
			m.RTT.Observe(tt.rtt)
		}
		v.leaveMessageOf("m1", "m2")
		f := detailsOf(m).leaveCheck
		if watched := f != nil && !f.exit.began.IsZero() && f.seq != 0; watched != tt.watched {
			t.Errorf("%+v: watched = %v, want %v; leave check: %+v", tt, watched, tt.watched, f)
		}
	}
}

func TestLeaverThatAnswersLateIsStillRemoved(t *testing.T) {
	v := gossipingViewer(4)
	m := v.table.Named("m1")
	m.RTT.Observe(time.Millisecond)
	v.leaveMessageOf("m1", "m1")
	f := detailsOf(m).leaveCheck
	v.now = pass(v.Core, v.now, f.timer.At().Sub(v.now))
	v.ack(wire.Ack{SeqNo: f.seq})
	pass(v.Core, v.now, 5*time.Second)
	if m.State() != swim.Left {
		t.Errorf("state %v", m.State())
	}
}

func TestLeaverLearnsOfNewMembersInOnePacket(t *testing.T) {
	for name, tt := range map[string]struct {
		members int
		age     time.Duration
		pool    map[string]bool
		packets int
	}{
		"a few":           {4, 0, nil, 1},
		"many":            {leaveDirect + 1, 0, nil, 1},
		"a large cluster": {leaveDirect + 2, 0, nil, 0},
		"none":            {2, 0, nil, 0},
		"old members":     {4, 2 * time.Second, nil, 0},
		"not selected":    {4, 0, map[string]bool{}, 0},
	} {
		v := gossipingViewer(tt.members)
		v.lose("m1", swim.Left)
		v.selection.Pool = tt.pool
		v.introduceNewMembers(v.now.Add(tt.age), v.table.Named("m1"))
		if got := len(v.effects().Datagrams); got != tt.packets {
			t.Errorf("%s: %d packets", name, got)
		}
	}
}

func TestLateLeaveMessageTurnsAFailureIntoALeave(t *testing.T) {
	v := gossipingViewer(3)
	v.lose("m1", swim.Dead)
	v.leaveMessageOf("m1", "m2")
	if got := v.heal.Left(v.now); !slices.Equal(got, []string{"m1"}) {
		t.Errorf("left: %q", got)
	}
}

func TestLongGossipIntervalDoesNotDelayALeave(t *testing.T) {
	for _, interval := range []time.Duration{5 * time.Second, time.Hour} {
		v := gossipingViewer(leaveDirect + 1)
		v.p.GossipInterval = interval
		m := v.table.Named("m1")
		v.leaveMessageOf("m1", "m2")
		if detailsOf(m).leaveCheck.seq != 0 {
			t.Fatal("this node has asked at once, so it does not wait for gossip")
		}
		pass(v.Core, v.now, 3*time.Second)
		if m.State() != swim.Left {
			t.Errorf("with a GossipInterval of %v, the member is %v", interval, m.State())
		}
	}
}
