package broadcast

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// coreThatHasLost returns the core of a node that is alone.
func coreThatHasLost(self string, lost ...string) *core {
	c := coreAmong(self)
	c.lost = lostMembers{nodesNamed(lost...), []byte("cluster1")}
	return c
}

// pass hands all packets that one core has emitted to another.
func pass(now time.Time, from, to *core) {
	for _, s := range from.sends {
		for _, packet := range s.packets {
			to.handle(now, packet[len(magic):])
		}
	}
	from.sends = nil
	to.handleControls(now)
}

// offersIn sends a message in each tick of a minute, and counts the packets to each member.
func offersIn(c *core, minute time.Duration) map[string]int {
	packets := map[string]int{}
	for at := minute * time.Minute; at < (minute+1)*time.Minute; at += tickInterval {
		c.send(start.Add(at), nil)
		for _, s := range c.step(start.Add(at)) {
			packets[s.to] += len(s.packets)
		}
	}
	return packets
}

func TestOffersSlowDownAndEnd(t *testing.T) {
	const quick, slow = 9 * (80 + 8), 9 * 12
	c := coreThatHasLost("me", "lost")
	expect := func(minute time.Duration, want int) {
		t.Helper()
		if got := offersIn(c, minute)["lost"]; got != want || len(c.offers.open) > 8 {
			t.Errorf("minute %d: %d packets, want %d; %d open offers", minute, got, want, len(c.offers.open))
		}
	}
	expect(0, quick)
	expect(1, slow)
	c.offers.claim(c.offers.sent, c.offers.open[0].token)
	expect(2, quick)
	c.setMembers(start, nodesNamed("me", "peer"), nodesNamed("me", "peer"))
	expect(3, 0)
	c.setMembers(start, nodesNamed("me"), nodesNamed("me"))
	expect(4, quick)
	if sends := c.step(start.Add(6 * time.Minute)); len(sends) > 0 {
		t.Errorf("sends %v without a message", sends)
	}
}

func TestOffersGoOnAfterAConfirmation(t *testing.T) {
	c := coreThatHasLost("me", "lost")
	c.send(start, nil)
	c.step(start)
	clear(c.unconfirmed.made)
	if due, _ := c.next(); due.Sub(start) != tickInterval || len(c.step(due)) == 0 {
		t.Errorf("no offer in the next tick, which comes after %v", due.Sub(start))
	}
}

func TestMemberThatLacksNothingGetsNoOffer(t *testing.T) {
	c, peer := coreThatHasLost("me", "peer"), coreThatHasLost("peer", "me")
	c.send(start, nil)
	var packets []int
	for at := time.Duration(0); at < keepTime; at += tickInterval {
		now := start.Add(at)
		c.sendOffers(now)
		if len(c.sends) == 0 {
			continue
		}
		pass(now, c, peer)
		pass(now, peer, c)
		packets = append(packets, 0)
		for _, s := range c.sends {
			packets[len(packets)-1] += len(s.packets)
		}
		pass(now, c, peer)
	}
	if !slices.Equal(packets, []int{copies, 0}) || !c.expectsClaim() {
		t.Errorf("packets with messages in each round: %v; a claim is expected: %v", packets, c.expectsClaim())
	}
}

func TestClaimIsExpectedForLongerOnceALostMemberHasAnswered(t *testing.T) {
	for wasListed, want := range map[bool]time.Duration{true: confirmTime, false: repairTime} {
		c := coreThatHasLost("me", "peer")
		if wasListed {
			c.setMembers(start, nodesNamed("me", "peer"), nodesNamed("me", "peer"))
		}
		c.offers.claim(start, c.offers.tokenFor(start, c.lost.nodes[0], c.random))
		c.setMembers(start, nodesNamed("me"), nodesNamed("me"))
		c.send(start, nil)
		var waited time.Duration
		for ; c.expectsClaim() && waited < keepTime; waited += tickInterval {
			c.sendOffers(start.Add(waited))
		}
		if waited != want {
			t.Errorf("listed at its claim: %v; expected for %v", wasListed, waited)
		}
	}
}

func TestClaimConfirmsNothingFromBeforeItsMembersStart(t *testing.T) {
	c, now := coreThatHasLost("me", "peer"), start.Add(2*time.Second)
	c.send(start, nil)
	c.handleClaim(now, &control{from: c.offers.tokenFor(now, c.lost.nodes[0], c.random), to: 1, uptime: time.Second})
	if !c.unconfirmed.hasUpTo(1) {
		t.Error("the message is confirmed")
	}
}

func TestRepeatThatFitsIntoAPacketNeedsNoOffer(t *testing.T) {
	c := coreWithLargeMessages(1)
	c.resend(start.Add(resendAfter))
	if len(c.sends) != 1 || len(c.offers.open) > 0 {
		t.Errorf("%d sends, and %d offers", len(c.sends), len(c.offers.open))
	}
}

func TestOffersPreferTheLastClaimantAndRecentLosses(t *testing.T) {
	var names []string
	for i := range 100 {
		names = append(names, fmt.Sprint("m", i))
	}
	c := coreThatHasLost("me", names...)
	c.offers.claim(start, c.offers.tokenFor(start, c.lost.nodes[0], c.random))
	packets := offersIn(c, 0)
	recent := 0
	for _, name := range names[len(names)-recentLosses:] {
		recent += packets[name]
	}
	if third := offerCopies * quickRounds; packets["m0"] < third || recent < third || len(packets) < 40 {
		t.Errorf("offers: %v", packets)
	}
}

func TestWhoseOfferIsClaimed(t *testing.T) {
	for name, row := range map[string]struct {
		from, cluster string
		want          bool
	}{
		"a lost member":   {"lost", "cluster1", true},
		"a listed member": {"listed", "cluster1", true},
		"a former id":     {"lost", "cluster2cluster1", true},
		"another cluster": {"lost", "cluster2", false},
		"half an id":      {"lost", "clus", false},
		"an unknown node": {"unknown", "cluster1", false},
	} {
		c, from := coreThatHasLost("me", "lost"), coreThatHasLost(row.from, "me")
		c.setMembers(start, nodesNamed("me", "listed"), nodesNamed("me", "listed"))
		from.lost.cluster = []byte(row.cluster)
		from.send(start, nil)
		from.sendOffers(start)
		pass(start, from, c)
		if got := len(c.sends) > 0; got != row.want || len(c.history.senders) > 0 {
			t.Errorf("%s: claimed: %v, senders: %v", name, got, c.history.senders)
		}
	}
}

func TestClaimsHaveABoundedRate(t *testing.T) {
	c := coreThatHasLost("me", "lost")
	for range 1000 {
		c.handleOffer(start, &control{sender: sender{name: "lost"}, cluster: c.lost.cluster})
	}
	if n := len(c.sends); n != answerBurst/offerCopies+1 || c.stats.NotAnswered != uint64(1000-n) {
		t.Errorf("%d claims, and %d offers are not answered", n, c.stats.NotAnswered)
	}
}

func TestClaimNeedsAFreshToken(t *testing.T) {
	for name, row := range map[string]struct {
		tokenError uint64
		after      time.Duration
		want       int
	}{
		"in time":       {0, maxTransitTime - 1, 1},
		"late":          {0, maxTransitTime, 0},
		"another token": {1, 0, 0},
	} {
		c := coreThatHasLost("me", "offered", "named")
		c.send(start, nil)
		token := c.offers.tokenFor(start, c.lost.nodes[0], c.random)
		claim := &control{sender: sender{name: "named"}, from: token + row.tokenError, spans: []span{{last: 1}}}
		for range 2 {
			c.handleClaim(start.Add(row.after), claim)
		}
		if len(c.sends) != row.want || slices.ContainsFunc(c.sends, func(s send) bool { return s.to != "offered" }) {
			t.Errorf("%s: sends %v", name, c.sends)
		}
	}
}

func TestClaimBringsJustTheMissingMessages(t *testing.T) {
	alone, listed := coreThatHasLost("me", "peer"), coreAmong("me", "peer")
	listed.lost.cluster = alone.lost.cluster
	for _, c := range []*core{alone, listed} {
		peer := coreThatHasLost("peer", "me")
		c.handle(start, messageOf(sender{name: "other"}, 5))
		for range 7 {
			c.send(start, make([]byte, 600))
		}
		for _, number := range []uint64{1, 3, 6} {
			peer.handle(start, messageOf(c.own.sender, number))
		}
		now := start.Add(resendAfter)
		c.resend(now)
		c.sendOffers(now)
		pass(now, c, peer)
		pass(now, peer, c)
		if got := takeSent(t, c); !slices.Equal(got, slices.Repeat([]uint64{2, 4, 5, 7}, maxAnswer/4)) {
			t.Errorf("with %d peers: sends %v", len(c.peers), got)
		}
		if c.unconfirmed.hasUpTo(1) || !c.unconfirmed.hasUpTo(2) {
			t.Errorf("with %d peers: unconfirmed are %v", len(c.peers), c.unconfirmed.made)
		}
	}
}

func FuzzOffersAndClaims(f *testing.F) {
	for _, verb := range []uint64{verbOffer, verbClaim} {
		c := control{sender: sender{"lost", 9}, verb: verb, uptime: time.Hour, to: 1, cluster: []byte("cluster1")}
		c.spans = []span{{sender: sender{"me", 1}, after: 1, last: 50}}
		f.Add(c.packet()[len(magic):])
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		c := coreThatHasLost("me", "lost")
		c.random = func(int) int { return 0 } // the token
		for range 50 {
			c.send(start, make([]byte, 1000))
		}
		c.step(start)
		c.handle(start, packet)
		for _, s := range c.step(start) {
			if s.to != "lost" || len(s.packets) > maxAnswer || len(s.packets[0]) > maxPacket {
				t.Errorf("sends %+v", s)
			}
		}
	})
}
