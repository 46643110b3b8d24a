package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests cover "Gossip and push/pull" in docs/protocol.md.

// churnBench is one core among members that change when the test says so.
type churnBench struct {
	*Core
	t       *testing.T
	now     time.Time
	members int
	old     int // the first members do not announce FlagShort
	turn    int // the member that changes next

	// What was sent since the last call of count.
	packets, bytes, userRounds int
	sent                       map[string]int // by what, such as "alive m1 2"
	short                      map[string]int // short records, by receiver
	offered                    []sentOffer
}

type sentOffer struct {
	to     string
	number uint32
}

func newChurnBench(t *testing.T, members, old int, change func(*swim.Params)) *churnBench {
	b := &churnBench{t: t, members: members, old: old}
	b.Core, b.now = loneCore(func(p *swim.Params) {
		p.ProbeInterval = 24 * time.Hour
		if change != nil {
			change(p)
		}
	})
	for i := range members {
		b.handleAlive(b.now, b.record(i, 1, 8))
	}
	b.ForgetUpdates()
	b.count()
	return b
}

func (b *churnBench) record(i int, incarnation uint32, meta int) *wire.Alive {
	a := &wire.Alive{
		Incarnation: incarnation, Node: fmt.Append(nil, "m", i), Addr: []byte{10, 1, byte(i >> 8), byte(i)}, Port: 7946,
		Meta: fmt.Appendf(nil, "%0*d", meta, incarnation), Vsn: []byte{1, 5, 2, 0, 0, 0, swim.FlagWires | swim.FlagShort},
	}
	if i < b.old {
		a.Vsn = a.Vsn[:swim.VersionsLen]
	}
	return a
}

// update changes the metadata of member i, and returns the key of that update in sent.
func (b *churnBench) update(i, meta int) string {
	incarnation := b.Member(fmt.Sprint("m", i)).Incarnation + 1
	b.handleAlive(b.now, b.record(i, incarnation, meta))
	return fmt.Sprintf("alive m%d %d", i, incarnation)
}

func (b *churnBench) count() {
	b.packets, b.bytes, b.userRounds, b.sent, b.short = 0, 0, 0, map[string]int{}, map[string]int{}
	b.offered = nil
}

func (b *churnBench) pass(d time.Duration) {
	b.now = observe(b.Core, b.now, d, func(fx *swim.Effects) {
		if len(fx.Datagrams) > 0 && fx.Datagrams[0].Room > 0 {
			b.userRounds++
		}
		for _, d := range fx.Datagrams {
			if d.Lo < d.Hi {
				b.countPacket(d.To.Name, fx.Msgs[d.Lo:d.Hi])
			}
		}
	})
}

func (b *churnBench) countPacket(to string, msgs [][]byte) {
	size := 0
	for _, msg := range msgs {
		size += wire.CompoundPartLen + len(msg)
		var m swim.Message
		if err := m.Decode(wire.Type(msg[0]), msg[1:]); err != nil {
			b.t.Fatal(err)
		}
		switch m.Type {
		case wire.TypeAlive:
			b.sent[fmt.Sprintf("alive %s %d", m.Alive.Node, m.Alive.Incarnation)]++
		case wire.TypeShortAlive:
			b.offered = append(b.offered, sentOffer{to, m.Offer.Number})
		case wire.TypeSuspect:
			b.sent["suspect "+string(m.Suspect.Node)]++
		case wire.TypeDead:
			b.sent["dead "+string(m.Dead.Node)]++
		}
		if wire.Type(msg[0]) == wire.TypeShortAlive {
			b.short[to]++
		}
	}
	if size > b.p.PacketRoom && len(msgs) > 1 {
		b.t.Fatalf("a packet of %d bytes", size)
	}
	b.packets, b.bytes = b.packets+1, b.bytes+size
}

// flow lets the second half of the members change in turn, rate times a second.
func (b *churnBench) flow(rate, meta int, lasts time.Duration) {
	for range int(lasts.Seconds() * float64(rate)) {
		b.turn = (b.turn + 1) % (b.members / 2)
		b.update(b.members/2+b.turn, meta)
		b.pass(time.Second / time.Duration(rate))
	}
	if lasts < time.Second {
		return // Check reads the whole table
	}
	if err := b.CheckAt(b.now); err != nil {
		b.t.Fatal(err)
	}
}

func (b *churnBench) accuse(i int) {
	name := fmt.Sprint("m", i)
	b.handleSuspect(b.now, &wire.Suspect{Incarnation: b.Member(name).Incarnation, Node: []byte(name), From: []byte("m0")})
}

func TestHighChurnKeepsToBytesAndPackets(t *testing.T) {
	testkit.Long(t)
	const budget = 5 * 3 * 1393 // bytes a second
	for _, tt := range []struct {
		name           string
		members, rate  int
		suspectMsgs    bool
		packets, bytes int // a second, at most
	}{
		{"a steady flow", 1100, 100, false, 100, budget},
		{"too much", 1100, 300, false, 100, budget},
		{"constant suspect messages", 1100, 100, true, 120, budget},
		{"1,000 members", 999, 100, false, 100, budget},
		{"1,000 members and constant suspect messages", 999, 100, true, 120, budget},
		{"500 members", 499, 100, false, 45, budget},
	} {
		b := newChurnBench(t, tt.members, 0, nil)
		minute := func() {
			for i := range 6000 {
				b.flow(tt.rate, 8, 10*time.Millisecond)
				if tt.suspectMsgs && i%4 == 0 {
					b.handleAlive(b.now, &wire.Alive{Incarnation: b.Member("m1").Incarnation + 1, Node: []byte("m1"), Addr: []byte{10, 1, 0, 1}, Port: 7946})
				} else if tt.suspectMsgs && i%4 == 2 {
					b.accuse(1)
				}
			}
		}
		minute()
		b.count()
		minute()
		if b.packets/60 > tt.packets || b.bytes/60 > tt.bytes*101/100 || b.bytes/60 < budget/2 {
			t.Errorf("%s: %d packets and %d bytes a second", tt.name, b.packets/60, b.bytes/60)
		}
	}
}

func TestHighChurnTakesSteadyChanges(t *testing.T) {
	for _, tt := range []struct {
		members, rate int
		want          bool
	}{{1100, 2, false}, {1100, 10, true}, {999, 2, false}, {999, 10, true}, {64, 2, false}, {64, 10, true}, {30, 100, false}} {
		b := newChurnBench(t, tt.members, 0, nil)
		b.flow(tt.rate, 8, 30*time.Second)
		if b.pacer.InHighChurn() != tt.want {
			t.Errorf("%+v: the core is in high churn when it should not be, or the reverse", tt)
		}
		b.pass(time.Minute)
		b.accuse(1)
		if b.pacer.InHighChurn() || b.Queued() != 1 {
			t.Errorf("%+v: a minute later %d updates wait, and high churn is %v", tt, b.Queued(), b.pacer.InHighChurn())
		}
	}
}

func TestOnlyRepairedJoinsAndUpdatesAreCutShort(t *testing.T) {
	for _, tt := range []struct {
		name   string
		old    int
		change func(*swim.Params)
		want   int
	}{
		{"all read short records", 0, nil, 6},
		{"one in a hundred does not", 11, nil, 6},
		{"more do not", 12, nil, 17},
		{"no push/pulls", 0, func(p *swim.Params) { p.PushPullInterval = 0 }, 17},
		{"RetransmitMult 8", 0, func(p *swim.Params) { p.RetransmitMult = 8 }, 12},
		{"RetransmitMult 1", 0, func(p *swim.Params) { p.RetransmitMult = 1 }, 5},
	} {
		b := newChurnBench(t, 1100, tt.old, tt.change)
		b.flow(10, 8, 5*time.Second)
		for _, name := range []string{"m12", "m13", "m14"} {
			b.table.SetIncarnation(b.table.Named(name), 5)
			b.markGone(b.now, b.table.Named(name), swim.Dead)
		}
		b.count()
		full := b.pacer.TransmitLimit()
		want := map[string]int{b.update(10, 8): tt.want, "suspect m11": full, "dead m12": full, "alive m13 6": tt.want, "alive m14 6": full, "alive me 2": full}
		b.accuse(11)
		b.queueDead(b.now, b.table.Named("m12"), "me")
		b.handleAlive(b.now, b.record(13, 6, 8))
		refutation := b.record(14, 1, 8) // with the known metadata
		refutation.Incarnation = 6
		b.handleAlive(b.now, refutation)
		b.UpdateMeta(b.now, []byte("new"))
		b.timers.Remove(&b.rounds[roundRepeat]) // those packets do not come from the queue
		b.accuse(15)
		b.update(15, 8)
		want[b.update(15, 8)] = full // it replaces a refutation
		if tt.want == full {
			want["alive m13 6"] -= min(2, full/newMemberSaving)
		}
		want["alive m14 6"] -= min(2, full/newMemberSaving)
		b.flow(10, 8, 3*time.Second)
		for what, times := range want {
			if b.sent[what] != times {
				t.Errorf("%s: %q was sent %d times, want %d", tt.name, what, b.sent[what], times)
			}
		}
	}
}

func TestUpdateThatIsCutShortBringsAPushPull(t *testing.T) {
	for old, want := range map[int]bool{0: true, 300: false} {
		b := newChurnBench(t, 1100, old, nil)
		b.timers.Set(b.now, &b.rounds[roundPushPull], b.now.Add(time.Hour))
		b.flow(10, 8, 15*time.Second)
		if b.LastDial() > 0 != want {
			t.Errorf("%d old members: %d streams", old, b.LastDial())
		}
	}
}

func TestShortRecordsGoOnlyToMembersThatReadThem(t *testing.T) {
	b := newChurnBench(t, 1100, 300, nil)
	b.flow(1, 8, 10*time.Second)
	if len(b.short) > 0 {
		t.Errorf("short records without high churn: %v", b.short)
	}
	b.flow(20, 8, 20*time.Second)
	for name := range b.short {
		if !b.table.Named(name).Record().ReadsShort() {
			t.Errorf("%s got short records", name)
		}
	}
	if len(b.short) < 100 {
		t.Errorf("%d members got short records", len(b.short))
	}
}

func TestNoClassStarvesInHighChurn(t *testing.T) {
	b := newChurnBench(t, 1100, 0, nil)
	b.flow(500, 100, 10*time.Second)
	b.count()
	b.accuse(1)
	b.pass(b.p.GossipInterval / 10)
	if b.sent["suspect m1"] == 0 || b.gossipIsBehind() {
		t.Errorf("a suspect message waits behind %d updates", b.Queued())
	}
	for i := 2; i < 290; i++ {
		b.accuse(i)
	}
	b.queueDead(b.now, b.table.Named("m290"), "me")
	b.handleAlive(b.now, b.record(1100, 1, swim.MaxMeta))
	update := b.update(291, swim.MaxMeta)
	b.count()
	for b.packets < 60 {
		b.pass(time.Millisecond)
	}
	suspectMsgs := 0
	for i := 2; i < 290; i++ {
		suspectMsgs += b.sent[fmt.Sprint("suspect m", i)]
	}
	if b.sent["dead m290"] == 0 || b.sent["alive m1100 1"] == 0 || b.sent[update] == 0 {
		t.Errorf("the dead message was sent %d times, the join %d and the update %d; want each at least once", b.sent["dead m290"], b.sent["alive m1100 1"], b.sent[update])
	}
	if 35*suspectMsgs < b.bytes/2 {
		t.Errorf("%d suspect messages of 35 bytes in %d bytes, want at least half of the bytes", suspectMsgs, b.bytes)
	}
}

func TestLongQueuesLoseWhatWasSentThreeTimes(t *testing.T) {
	b := newChurnBench(t, 3000, 0, nil)
	b.flow(100, 8, time.Second)
	b.pass(time.Second)
	b.count()
	for i := range 1500 {
		b.update(i, 8)
	}
	b.pass(time.Minute)
	times := map[int]int{}
	for _, n := range b.sent {
		times[n]++
	}
	if len(b.sent) != 1500 {
		t.Errorf("%d updates were sent, want 1500; updates by their transmissions: %v", len(b.sent), times)
	}
	if times[1]+times[2] > 0 {
		t.Errorf("%d were sent fewer than three times, want 0; updates by their transmissions: %v", times[1]+times[2], times)
	}
	if times[3] < 1500-gossip.ShedAbove {
		t.Errorf("%d were sent three times, want at least %d; updates by their transmissions: %v", times[3], 1500-gossip.ShedAbove, times)
	}
	if times[gossip.CutTransmits] < gossip.ShedAbove-200 {
		t.Errorf("%d were sent %d times, want at least %d; updates by their transmissions: %v", times[gossip.CutTransmits], gossip.CutTransmits, gossip.ShedAbove-200, times)
	}
}

func TestHighChurnLeavesTheDelegateItsRate(t *testing.T) {
	b := newChurnBench(t, 1100, 0, func(p *swim.Params) { p.UserGossip = true })
	b.flow(100, 8, time.Second)
	b.count()
	b.flow(100, 8, 10*time.Second)
	if b.userRounds < 49 || b.userRounds > 51 {
		t.Errorf("%d rounds in 10 s had room for the Delegate, want 50", b.userRounds)
	}
}

func TestPingsCarryAllUpdatesWhenGossipIsSwitchedOffInHighChurn(t *testing.T) {
	b := newChurnBench(t, 1100, 0, nil)
	b.flow(100, 8, time.Second)
	update, p := b.update(1, 8), b.p
	p.GossipInterval = 0
	b.Configure(p)
	b.Expire(b.now)
	b.sendPiggyback(b.table.Named("m2").Endpoint(), wire.Ack{}.Append(nil), 0)
	b.count()
	b.countPacket("m2", b.fx.Msgs)
	if b.sent[update] != 1 {
		t.Errorf("the ack carries %v", b.sent)
	}
}
