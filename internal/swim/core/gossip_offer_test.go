package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/wire"
)

// receive gives the core a message, and returns what it sends at once.
func (b *churnBench) receive(msg []byte) (fx swim.Effects) {
	var m swim.Message
	if err := m.Decode(wire.Type(msg[0]), msg[1:]); err != nil {
		b.t.Fatal(err)
	}
	b.Collect(new(swim.Effects))
	b.Handle(b.now, &m)
	take(b.Core, &fx)
	return fx
}

func TestWhichRecordsAreOffered(t *testing.T) {
	for _, tt := range []struct {
		name                string
		members, rate, meta int
		tail                string
		want                bool
	}{
		{"large", 1100, 20, gossip.OfferAbove + 1, "", true},
		{"small", 1100, 20, gossip.OfferAbove, "", false},
		{"without high churn", 1100, 1, swim.MaxMeta, "", false},
		{"with a key or an unknown tail", 1100, 20, swim.MaxMeta, "x", false},
		{"in a smaller cluster", 200, 20, swim.MaxMeta, "", true},
	} {
		b := newChurnBench(t, tt.members, tt.members/4, nil)
		for i := range 20 * tt.rate {
			a := b.record(tt.members/2+i%100, uint32(2+i), tt.meta)
			a.Vsn = append(a.Vsn, tt.tail...)
			b.handleAlive(b.now, a)
			b.pass(time.Second / time.Duration(tt.rate))
		}
		if len(b.offered) > 0 != tt.want {
			t.Errorf("%s: %d offers", tt.name, len(b.offered))
		}
		for _, o := range b.offered {
			if !b.table.Named(o.to).Record().ReadsShort() {
				t.Fatalf("%s: %s got an offer", tt.name, o.to)
			}
		}
	}
}

func TestOnlyAnOfferIsAnsweredAndOnlyOnce(t *testing.T) {
	b := newChurnBench(t, 1100, 0, nil)
	b.flow(20, swim.MaxMeta, 5*time.Second)
	b.pass(time.Second)
	b.count()
	for i := 1; i <= 5; i++ {
		b.update(i, swim.MaxMeta)
	}
	b.pass(10 * time.Millisecond)
	o := b.offered[0] // of m5 to m1
	b.accuse(1)
	if fx := b.receive(wire.Request{Number: o.number + 1, Wanted: 1}.Append(nil)); len(fx.Datagrams) > 0 {
		t.Error("a wrong number is answered")
	}
	request, debt := wire.Request{Number: o.number, Wanted: ^uint64(2)}.Append(nil), b.pacer.Debt(b.now)
	fx := b.receive(request)
	b.count()
	for _, d := range fx.Datagrams {
		b.countPacket(d.To.Name, fx.Msgs[d.Lo:d.Hi])
		if d.To.Name != o.to {
			t.Errorf("%s got the offer, and %s the answer", o.to, d.To.Name)
		}
	}
	if got := fmt.Sprint(b.sent); got != "map[alive m2 2:1 alive m3 2:1 alive m5 2:1]" || b.packets != 2 {
		t.Errorf("%s in %d packets", got, b.packets)
	}
	if cost := b.pacer.Debt(b.now) - debt; cost != b.pacer.CostOf(b.bytes) || cost <= 0 {
		t.Errorf("%d bytes have cost %v", b.bytes, cost)
	}
	if fx := b.receive(request); len(fx.Datagrams) > 0 {
		t.Error("a request is answered twice")
	}
}

func TestOffersCauseRequestsForUpdatesAtMembersOnly(t *testing.T) {
	b := newChurnBench(t, 10, 1, func(p *swim.Params) { p.Off = 0 })
	b.markGone(b.now, b.table.Named("m3"), swim.Dead)
	b.now = b.now.Add(2 * verifiedAfter * b.p.ProbeInterval)
	b.handleAlive(b.now, b.record(10, 1, 8))
	records := wire.AppendOffered(wire.AppendOffered(nil, 1, "m1"), 2, "m2")
	for _, name := range []string{"m3", "unknown", "me"} {
		records = wire.AppendOffered(records, 1, name)
	}
	fx := b.receive(wire.Offer{Number: 7, From: []byte("m5"), Records: records}.Append(nil))
	if want := (wire.Request{Number: 7, Wanted: 0b11110}).Append(nil); len(fx.Msgs) != 1 || string(fx.Msgs[0]) != string(want) || fx.Datagrams[0].To.Name != "m5" {
		t.Errorf("sends %x", fx.Msgs)
	}
	for what, o := range map[string]wire.Offer{
		"of known records":          {From: []byte("m5"), Records: wire.AppendOffered(nil, 1, "m1")},
		"from a non-member":         {From: []byte("stranger"), Records: records},
		"from v0.7.0":               {From: []byte("m0"), Records: records},
		"from a dead member":        {From: []byte("m3"), Records: records},
		"from an unverified member": {From: []byte("m10"), Records: records},
		"in the name of this node":  {From: []byte("me"), Records: records},
	} {
		if fx := b.receive(o.Append(nil)); len(fx.Datagrams) > 0 {
			t.Errorf("an offer %s is answered", what)
		}
	}
}

// offeringBench returns a core in high churn that has just sent offers.
func offeringBench(t *testing.T) *churnBench {
	b := newChurnBench(t, 200, 0, func(p *swim.Params) { p.Off = 0 })
	b.flow(100, swim.MaxMeta, 20*time.Second)
	return b
}

// A member collects offers, moves to the address of a third party, and asks for everything.
func TestAnAnswerDoesNotFollowAMemberThatMoves(t *testing.T) {
	b := offeringBench(t)
	o := b.offered[len(b.offered)-1]
	m := b.table.Named(o.to)
	b.markGone(b.now, m, swim.Left)
	moved := m.Record().AliveMessage(m.Incarnation()+1, b.record(0, 1, 0).Vsn)
	moved.Addr = []byte{192, 0, 2, 1}
	b.handleAlive(b.now, &moved)
	if m.Gone() || m.Record().Addr[0] != 192 {
		t.Fatal("the member has not moved")
	}
	if fx := b.receive(wire.Request{Number: o.number, Wanted: ^uint64(0)}.Append(nil)); len(fx.Datagrams) > 0 {
		t.Errorf("%d packets go to %v", len(fx.Datagrams), fx.Datagrams[0].To)
	}
}

// Members collect offers, and then ask for everything at once.
func TestRequestsRunUpASmallDebt(t *testing.T) {
	b := offeringBench(t)
	for _, o := range b.offered {
		b.receive(wire.Request{Number: o.number, Wanted: ^uint64(0)}.Append(nil))
	}
	b.pass(time.Second) // for the round that was due already
	began := b.now
	for b.update(1, 8); b.sent["alive m1 2"] == 0; {
		b.pass(100 * time.Millisecond)
	}
	if took := b.now.Sub(began); took > 10*time.Second {
		t.Errorf("the next update has waited %v", took)
	}
}

// The request goes back to where the offer came from, like an ack.
func TestAnUnverifiedMemberCanOfferFromItsOwnAddress(t *testing.T) {
	b := newChurnBench(t, 10, 0, func(p *swim.Params) { p.Off = 0 })
	b.now = b.now.Add(2 * verifiedAfter * b.p.ProbeInterval)
	b.handleAlive(b.now, b.record(10, 1, 8))
	m := swim.Message{Type: wire.TypeShortAlive, From: b.table.Named("m10").Endpoint()}
	m.Offer = wire.Offer{From: []byte("m10"), Records: wire.AppendOffered(nil, 2, "m1")}
	var fx swim.Effects
	b.Collect(new(swim.Effects))
	b.Handle(b.now, &m)
	take(b.Core, &fx)
	if len(fx.Datagrams) != 1 || fx.Datagrams[0].To != m.From {
		t.Errorf("sends %v", fx.Datagrams)
	}
}
