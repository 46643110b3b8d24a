package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// holder is a core on a foreign transport over TCP, without TCP pings. It knows b and c.
type holder struct {
	*Core
	t   *testing.T
	now time.Time
	b   *member

	lastDial swim.DialID
}

func newHolder(t *testing.T, change func(p *swim.Params)) *holder {
	s, now := loneCore(func(p *swim.Params) {
		p.ForeignTransport = true
		p.StreamPings = false
		p.GossipInterval = 0
		p.PushPullInterval = 0
		if change != nil {
			change(p)
		}
	})
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	s.handleAlive(now, testkit.Alive("c", 1, 3))
	s.ObserveTCPPacket()
	take(s, new(swim.Effects))
	return &holder{Core: s, t: t, now: now, b: s.table.Named("b")}
}

// fate counts the packets to b that a step has sent and dropped, and its dials.
type fate struct{ sent, dropped, dials int }

// want ends a step as the shell does, and checks its effects.
func (h *holder) want(what string, want fate) {
	h.t.Helper()
	h.HoldPackets(h.now)
	var fx swim.Effects
	take(h.Core, &fx)
	got := fate{dropped: countTraces(&fx, swim.TraceUnsent)}
	for _, d := range fx.Datagrams {
		if d.To.Name == "b" {
			got.sent++
		}
	}
	for _, d := range fx.Dials {
		if d.Kind == swim.DialHost {
			got.dials++
			h.lastDial = d.ID
		}
	}
	if got != want {
		h.t.Errorf("%s: %+v, want %+v", what, got, want)
	}
}

// send emits that many gossip packets to b.
func (h *holder) send(packets int) {
	for range packets {
		h.sendTo(h.b, h.appendSelf(h.fx.Buf)).Gossip = true
	}
}

func (h *holder) dialEnds(after time.Duration, answers bool) {
	h.now = h.now.Add(after)
	h.Dialed(h.now, h.lastDial, answers)
}

// relayToB lets c ask for an indirect ping of b.
func (h *holder) relayToB() {
	request := wire.IndirectPing{SeqNo: 1, Node: []byte("b"), Target: []byte{10, 0, 0, 2}, Port: 7946}
	h.handleIndirectPing(h.now, new(swim.Endpoint), &request)
}

func (h *holder) suspectB() {
	h.handleSuspect(h.now, &wire.Suspect{Incarnation: 1, Node: []byte("b"), From: []byte("c")})
	take(h.Core, new(swim.Effects))
}

func (h *holder) hearC() { h.silence.Heard(h.now, h.table.Named("c")) }

func (h *holder) pingFromB() {
	ping := wire.Ping{SeqNo: 1, SourceNode: []byte("b"), SourceAddr: []byte{10, 0, 0, 2}, SourcePort: 7946}
	h.handlePing(h.now, new(swim.Endpoint), &ping, nil)
}

func TestPacketsWaitOnlyOnAForeignTransportWithoutTCPPings(t *testing.T) {
	for name, change := range map[string]func(p *swim.Params){
		"own transport": func(p *swim.Params) { p.ForeignTransport = false },
		"TCP pings":     func(p *swim.Params) { p.StreamPings = true },
	} {
		h := newHolder(t, change)
		h.relayToB()
		h.want(name, fate{sent: 1})
	}
}

func TestPacketsShareADialAndItsResult(t *testing.T) {
	h := newHolder(t, nil)
	h.send(1)
	h.want("a healthy member", fate{sent: 1})
	h.relayToB()
	h.send(19)
	h.want("20 packets to the target of an indirect ping", fate{dials: 1, dropped: 4})
	h.dialEnds(time.Millisecond, true)
	h.want("the dial connects", fate{sent: 16})
	h.now = h.now.Add(time.Second)
	h.send(1)
	h.want("1 s after a success", fate{sent: 1})
	h.now = h.now.Add(time.Millisecond)
	h.send(2)
	h.want("later", fate{dials: 1})
	h.dialEnds(2*time.Second, false)
	h.want("the dial times out", fate{dropped: 2})
	h.now = h.now.Add(7 * time.Second)
	h.hearC()
	h.send(1)
	h.want("7 s after a timeout", fate{dropped: 1})
	h.now = h.now.Add(time.Second)
	h.send(1)
	h.want("8 s after a timeout", fate{dials: 1})
}

func TestNodeThatHearsNobodyDialsAgainAfterATimeout(t *testing.T) {
	h := newHolder(t, nil)
	h.suspectB()
	h.send(1)
	h.want("gossip", fate{dials: 1})
	h.dialEnds(2*time.Second, false)
	h.send(1)
	h.want("the timeout, and gossip of a node that hears nobody", fate{dropped: 1, dials: 1})
	h.dialEnds(2*time.Second, false)
	h.hearC()
	h.send(1)
	h.want("the timeout, and gossip of a node that hears c", fate{dropped: 2})
}

func TestPingOfTheProgramNeverWaits(t *testing.T) {
	h := newHolder(t, nil)
	h.suspectB()
	h.Ping(h.now, h.b.Endpoint())
	h.want("a ping of a suspect", fate{sent: 1})
}

func TestOnlyGossipWaitsForADialLongerThanAProbeInterval(t *testing.T) {
	h := newHolder(t, nil)
	h.relayToB()
	h.want("the first ping", fate{dials: 1})
	h.now = h.now.Add(h.p.ProbeInterval)
	h.relayToB()
	h.want("a ping after one interval", fate{})
	h.now = h.now.Add(time.Millisecond)
	h.relayToB()
	h.send(3)
	h.want("a later ping, and gossip", fate{sent: 1})
}

func TestOneDialHoldsOnePacketOfOnlyBroadcasts(t *testing.T) {
	h := newHolder(t, nil)
	h.suspectB()
	for range 5 {
		h.fx.Begin(&h.b.Record().Node)
	}
	h.want("five packets", fate{dials: 1})
	h.dialEnds(time.Millisecond, true)
	h.want("the dial connects", fate{sent: 1})
}

func TestPingOfASuspectEndsItsSilence(t *testing.T) {
	h := newHolder(t, nil)
	h.suspectB()
	h.send(1)
	h.want("a suspect", fate{dials: 1})
	h.dialEnds(2*time.Second, false)
	h.want("the dial times out", fate{dropped: 1})
	h.now = h.now.Add(time.Second)
	h.pingFromB()
	h.now = h.now.Add(time.Second)
	h.send(1)
	h.want("an ack and a further packet", fate{sent: 2})
}

func TestOnlyTheFirstPingOfAProbeNeverWaits(t *testing.T) {
	h := newHolder(t, nil)
	h.silence.Missed(h.b)
	h.startProbe(h.now, h.b)
	h.want("the first ping", fate{sent: 1})
	p := detailsOf(h.b).probe
	p.onAck(h.Core, h.now, &swim.Message{Ack: wire.Ack{SeqNo: p.seq}, Received: h.now})
	h.send(1)
	h.want("after its ack", fate{sent: 1})
	h.startProbe(h.now, h.b)
	h.want("the first ping of the next probe", fate{sent: 1})
	detailsOf(h.b).probe.pingAgain(h.Core, h.now)
	h.want("its second ping", fate{dials: 1})
}

func TestLeavingMemberGetsRepliesAtOnceAndADialForOtherPackets(t *testing.T) {
	h := newHolder(t, nil)
	h.handleDead(h.now, &wire.Dead{Incarnation: 1, Node: []byte("b"), From: []byte("b")})
	h.want("the ping of the leave check", fate{dials: 1})
	h.pingFromB()
	h.want("an ack", fate{sent: 1})
	h.dialEnds(time.Millisecond, true)
	h.want("the dial connects", fate{sent: 1})
	h.now = h.now.Add(time.Millisecond)
	h.send(1)
	h.want("just after the success", fate{dials: 1})
}

func TestLateAcksShowNoOverloadAfterATimeoutUnlessTheLinkIsSlow(t *testing.T) {
	lateAck := func(h *holder) {
		h.health.RememberUnacked(7, h.now.Add(-5*time.Second))
		h.handleAck(h.now, &swim.Message{Ack: wire.Ack{SeqNo: 7}, Received: h.now})
	}
	for _, took := range []time.Duration{time.Millisecond, swim.SlowWrite} {
		isSlow := took == swim.SlowWrite
		h := newHolder(t, nil)
		wantOverload := func(when string, want bool) {
			if got := h.health.Overloaded(); got != want {
				t.Errorf("with dials of %v, the node is overloaded %s: %v, want %v", took, when, got, want)
			}
		}
		h.relayToB()
		h.want("the first packet", fate{dials: 1})
		h.dialEnds(took, true)
		h.want("the dial connects", fate{sent: 1})
		if got := h.pacer.Slow(h.now); got != isSlow {
			t.Errorf("after a dial of %v the transport is slow: %v, want %v", took, got, isSlow)
		}
		h.now = h.now.Add(2 * time.Second)
		h.send(1)
		h.want("the second packet", fate{dials: 1})
		lateAck(h)
		wantOverload("before the timeout", true)
		h.dialEnds(2*time.Second, false)
		wantOverload("at the timeout", isSlow)
		lateAck(h)
		h.observeRoundTrip(h.now, h.table.Named("c"), 5*time.Second)
		wantOverload("after further late acks", isSlow)
		h.now = h.now.Add(time.Minute)
		lateAck(h)
		wantOverload("a minute later", true)
	}
}

func TestRemovedMemberLeavesNoHeldPackets(t *testing.T) {
	h := newHolder(t, func(p *swim.Params) { p.ProbeInterval = 0 })
	h.handleDead(h.now, &wire.Dead{Incarnation: 1, Node: []byte("b"), From: []byte("b")})
	h.want("the ping of the leave check", fate{dials: 1})
	h.now = pass(h.Core, h.now, time.Minute)
	h.dialEnds(0, true)
	h.want("the dial connects after the removal", fate{})
}

func TestSignsOfLifeEndASilence(t *testing.T) {
	for name, sign := range map[string]func(h *holder){
		"an ack to an indirect ping": func(h *holder) {
			h.relayToB()
			h.handleAck(h.now, &swim.Message{Ack: wire.Ack{SeqNo: h.pings.seq}})
		},
		"a request for an indirect ping": func(h *holder) {
			request := wire.IndirectPing{Node: []byte("c"), Target: []byte{10, 0, 0, 3}, Port: 7946}
			request.SourceNode = []byte("b")
			h.handleIndirectPing(h.now, &swim.Endpoint{Addr: h.b.Addr()}, &request)
		},
		"a restart": func(h *holder) {
			h.markGone(h.now, h.b, swim.Left)
			h.handleAlive(h.now, testkit.Alive("b", 2, 2))
		},
	} {
		h := newHolder(t, nil)
		h.startProbe(h.now, h.b)
		detailsOf(h.b).probe.sendIndirectPings(h.Core, h.now)
		take(h.Core, new(swim.Effects))
		h.send(1)
		h.want("after a missed ping", fate{dials: 1})
		sign(h)
		take(h.Core, new(swim.Effects))
		h.send(1)
		h.want("after "+name, fate{sent: 1})
	}
}

func TestSlowSuccessIsRememberedLongerButNoTimeoutOver8Seconds(t *testing.T) {
	h := newHolder(t, nil)
	h.relayToB()
	h.want("the first packet", fate{dials: 1})
	h.dialEnds(time.Second, true)
	h.pingFromB()
	h.want("the dial connects, and b pings", fate{sent: 2})
	h.now = h.now.Add(4 * time.Second)
	h.relayToB()
	h.want("4 s after a dial of 1 s", fate{sent: 1})
	h.now = h.now.Add(time.Second)
	h.send(1)
	h.want("later", fate{dials: 1})
	h.dialEnds(2*time.Minute, false)
	h.want("the dial ignores its timeout", fate{dropped: 1})
	h.now = h.now.Add(8 * time.Second)
	h.hearC()
	h.send(1)
	h.want("8 s later", fate{dials: 1})
}

func TestFurtherTCPPacketKeepsTheHeldPackets(t *testing.T) {
	h := newHolder(t, nil)
	h.relayToB()
	h.want("a ping", fate{dials: 1})
	h.ObserveTCPPacket()
	h.dialEnds(time.Millisecond, true)
	h.want("the dial connects", fate{sent: 1})
}
