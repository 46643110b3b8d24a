package heal

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// These tests cover "Joining and healing" in docs/protocol.md.

// loneSearch is the search of a node called "me" that knows nobody, at 10.0.0.1.
func loneSearch() (*Search, time.Time) {
	p, now := swim.LAN(), time.Unix(1_800_000_000, 0)
	p.Name = "me"
	h := New(&p, new(table.Table), rand.New(rand.NewPCG(1, 1)))
	h.join(now, "me", 1)
	return &h, now
}

func (h *Search) join(now time.Time, name string, host byte) *table.Member {
	return h.table.Insert(&swim.Record{Node: swim.Node{Name: name, Addr: []byte{10, 0, 0, host}, Port: 7946}}, 1, now)
}

// die does what the core does when it declares m dead.
func (h *Search) die(now time.Time, m *table.Member) {
	dead := m.Record().Copy()
	dead.State = swim.Dead
	h.table.Set(m, dead, now)
	h.Lost(now, m, nil)
	h.MemberGone(now, m)
}

func TestSeedsRememberedAreBounded(t *testing.T) {
	h, now := loneSearch()
	for i := range 2 * maxSeeds {
		h.RememberSeeds(now, []swim.Seed{{Arg: fmt.Sprint(i)}, {Arg: "again"}})
	}
	if len(h.seeds) != maxSeeds || h.seeds[0].Arg != fmt.Sprint(maxSeeds+1) {
		t.Errorf("%d seeds, the oldest %s", len(h.seeds), h.seeds[0].Arg)
	}
}

// Anybody can forge a member at the address of a seed that does not run yet.
func TestForgedMembersEndNoSearchForASeed(t *testing.T) {
	h, now := loneSearch()
	h.join(now, "b", 2)
	h.RememberSeeds(now, []swim.Seed{{Arg: "10.0.0.9", Addr: netip.MustParseAddrPort("10.0.0.9:7946")}})
	forged := h.join(now, "invented", 9)
	h.SeedTried(now, "10.0.0.9", true) // because it is the address of a member
	h.die(now, forged)
	if try, _ := h.howToTry(now, &h.seeds[0]); !try {
		t.Error("the seed is no longer tried")
	}
}

// A member is forged at the address of a seed that has not started yet, or that is a member. Then
// package serf is told that it has left.
func TestForgettingAForgedMemberKeepsTheSeed(t *testing.T) {
	for _, started := range []bool{false, true} {
		h, now := loneSearch()
		if started {
			h.join(now, "seed", 9)
		}
		h.RememberSeeds(now, []swim.Seed{{Arg: "10.0.0.9", Addr: netip.MustParseAddrPort("10.0.0.9:7946"), Answered: started}})
		h.die(now, h.join(now, "invented", 9))
		if found := h.Found("invented"); !found || len(h.seeds) != 1 {
			t.Errorf("started %v: found %v, and %d seeds are left", started, found, len(h.seeds))
		}
	}
}

// If forged members could push a lost member out of the search, the sides of a partition would stay
// apart for ever.
func TestForgedMembersEndNoSearchForALostOne(t *testing.T) {
	h, now := loneSearch()
	b := h.join(now, "b", 2)
	b.RTT.Observe(time.Millisecond)
	h.die(now, b)
	for i := range 10 * maxLost {
		h.die(now, h.join(now, fmt.Sprint(i), 9))
	}
	if !h.ReconnectsAt([]byte("b"), b.Addr()) {
		t.Error("b is forgotten")
	}
}

func TestSeedThatCannotBeLookedUpStaysListed(t *testing.T) {
	h, now := loneSearch()
	h.ListSeeds([]netip.AddrPort{h.join(now, "b", 2).Addr()})
	for range 3 {
		h.ListSeeds([]netip.AddrPort{{}})
		if h.NoSeed() || len(h.listed) != 2 {
			t.Errorf("while the look-up fails: no seed %v, listed %v", h.NoSeed(), h.listed)
		}
	}
	h.ListSeeds([]netip.AddrPort{netip.MustParseAddrPort("192.0.2.1:7946")})
	if !h.NoSeed() {
		t.Error("the member still counts after the name has led elsewhere")
	}
}

// A lost member gets no more pings from a large cluster than from a small one.
func TestHealingIsBounded(t *testing.T) {
	const hours = 10
	for _, others := range []int{1, 4 * healTogether} {
		h, now := loneSearch()
		h.p.ProbeInterval = 0
		for i := range others {
			h.join(now, fmt.Sprint("m", i), byte(i))
		}
		h.Lost(now, memberNamed("lost"), nil)
		pings := h.pingsUntil(now.Add(hours * time.Hour))
		longest := h.p.HealInterval * time.Duration(1+h.table.Live()/healTogether)
		// The pauses begin at healFirst intervals and double, which adds a few pings. The jitter averages out.
		if usual := int(hours * time.Hour / longest); pings > usual+usual/5+10 || pings < usual-usual/5 {
			t.Errorf("%d others: %d pings in %d hours, want about %d", others, pings, hours, usual)
		}
	}
	// Repeated losses bring the next attempt forward, but it waits for half of the first pause.
	h, now := loneSearch()
	h.p.ProbeInterval = 0
	pings, soonest := 0, max(healFirst*h.p.ProbeInterval, time.Second)/2
	const lasts = 10 * time.Minute
	for i := range int(lasts / (100 * time.Millisecond)) {
		h.Lost(now, memberNamed(fmt.Sprint(i%500)), nil)
		now = now.Add(100 * time.Millisecond)
		pings += h.pingsUntil(now)
	}
	if most := int(lasts / soonest); pings > most || pings < most/4 || len(h.lost) != maxLost {
		t.Errorf("%d pings for losses without end, want at most %d; %d remembered", pings, most, len(h.lost))
	}
}

func memberNamed(name string) *table.Member {
	return new(table.Table).Insert(&swim.Record{Node: swim.Node{Name: name}}, 1, time.Time{})
}

// pingsUntil counts the pings to lost members that are due up to end.
func (h *Search) pingsUntil(end time.Time) (pings int) {
	for h.PingIsDue(end) {
		now := h.Next()
		if h.NextLost(now) != nil {
			pings++
		}
		h.Pinged(now)
	}
	return pings
}

func TestNewNodeIsNoSeedAndReconnectsToNobody(t *testing.T) {
	if h, now := loneSearch(); h.OnlyOwnSeeds() || h.PingIsDue(now) {
		t.Errorf("its own seed: %v; a ping is due: %v", h.OnlyOwnSeeds(), h.PingIsDue(now))
	}
}

func TestNewerSeedGoesFirstIfItCanBeTried(t *testing.T) {
	h, now := loneSearch()
	newer := now.Add(swim.LostTogether)
	for i, second := range []seed{{since: newer, due: now}, {since: now, due: now}, {since: newer}, {since: newer, due: now, dialing: true}} {
		h.seeds = []seed{{since: now, due: now.Add(-time.Second)}, second}
		if got := h.dueSeed(now) == &h.seeds[1]; got != (i == 0) {
			t.Errorf("case %d: goes first: %v", i, got)
		}
	}
}

func TestForgettingOneMemberOfASeedKeepsTheOthers(t *testing.T) {
	h, _ := loneSearch()
	h.seeds = []seed{{Seed: swim.Seed{Answered: true}, nodes: []seedNode{{name: "b"}, {name: "c"}}}}
	if first, again, other := h.ForgetSeedNode("b"), h.ForgetSeedNode("b"), h.ForgetSeedNode("c"); !first || again || !other {
		t.Errorf("found: %v, again %v, the other member %v", first, again, other)
	}
}

// If the others' gossip misses this node, only this push/pull lists a restarted member soon.
func TestLongProbeIntervalDoesNotDelayAnAnnouncedMember(t *testing.T) {
	h, now := loneSearch()
	h.p.ProbeInterval = 5 * time.Second
	for i := range byte(3) {
		h.join(now, fmt.Sprint("m", i), 2+i)
	}
	restarted := h.join(now, "restarted", 9)
	for range 100 {
		h.die(now, restarted)
		h.Announced(now, "restarted")
		if wait := h.named("restarted").dialAt.Sub(now); wait < 0 || wait > 2*time.Second {
			t.Fatalf("the push/pull is due in %v, want at most 2s", wait)
		}
	}
}
