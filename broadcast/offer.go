package broadcast

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
)

// A node with a bad link may declare all other members dead. To join again it needs TCP, which can fail for hours at a
// loss that repeated UDP packets still cross. Its messages would expire meanwhile, and every healthy member would call
// Missed. So a node that is alone offers its messages to the members that it has lost:
//
//	offer      ─►  the ids of its cluster, a random token, and the number of its last message
//	claim      ◄─  the token, and what the member lacks
//	messages   ─►  which the member forwards as usual
//
// The address of a lost member may belong to another cluster by now. So only a member of the same cluster claims, and
// messages go only to the address that has just returned its token. Tokens also bound their rate.
//
// Offers cost up to 36 small packets a second, and each gets three answers. After 20 s without an answer, the rate falls
// to about two a second. Offers fail if a round trip takes over 2 s, or if names have over 500 bytes.
//
// A node that still has members makes offers only if its repeats fall behind: see resend.
//
// Offers also fail if all other members have restarted or do not understand them, and if this node
// does not look for them: HealInterval is negative, HealTimeout has passed, or it has called
// Forget. The messages then wait until the node rejoins. After a minute, the others get Missed.

// lostMembers has the members that were declared dead, and that the Memberlist still looks for.
type lostMembers struct {
	nodes   []*memberlist.Node // the oldest loss first
	cluster swim.ClusterIDs    // of this node
}

// offers has the offers that wait for a claim, and the pace of the rounds to lost members.
type offers struct {
	open      []offer
	complete  map[string]uint64 // by member: the message up to which its last claim has lacked nothing
	claimant  string            // the member that has claimed last
	unclaimed int               // rounds since then, or since the first message after a minute without any
	sent      time.Time         // the last round
}

type offer struct {
	token uint64
	to    *memberlist.Node
	sent  time.Time
}

const (
	// A round has offerCopies for each of: the last claimant, one of the recentLosses, and any lost member. A claim has
	// as many copies.
	offerCopies  = 3
	recentLosses = 9

	// Each tick has a round. After quickRounds without a claim, there is one in each idleInterval.
	quickRounds = int(repairTime / tickInterval)
)

func newOffers() offers { return offers{complete: map[string]uint64{}} }

// find returns a lost member, or nil.
func (l *lostMembers) find(name string) *memberlist.Node {
	if i := slices.IndexFunc(l.nodes, func(n *memberlist.Node) bool { return n.Name == name }); i >= 0 {
		return l.nodes[i]
	}
	return nil
}

// pick returns a random one of the n members that were lost last.
func (l *lostMembers) pick(n int, random func(int) int) *memberlist.Node {
	return l.nodes[len(l.nodes)-1-random(min(n, len(l.nodes)))]
}

// tokenFor opens an offer. A member gets one token in a round, so that it gets its messages only once for that round.
func (o *offers) tokenFor(now time.Time, to *memberlist.Node, random func(int) int) uint64 {
	o.expire(now)
	for _, open := range o.open {
		if open.to == to && open.sent.Equal(now) {
			return open.token
		}
	}
	token := uint64(random(math.MaxInt))
	o.open = append(o.open, offer{token, to, now})
	return token
}

func (o *offers) expire(now time.Time) {
	o.open = slices.DeleteFunc(o.open, func(open offer) bool { return now.Sub(open.sent) >= maxTransitTime })
}

// claim closes the offer with that token, and returns where it went, or nil.
func (o *offers) claim(now time.Time, token uint64) *memberlist.Node {
	o.expire(now)
	i := slices.IndexFunc(o.open, func(open offer) bool { return open.token == token })
	if i < 0 {
		return nil
	}
	to := o.open[i].to
	o.open = slices.Delete(o.open, i, i+1)
	o.claimant, o.unclaimed = to.Name, 0
	return to
}

// hasOffer reports whether this node is alone, and keeps a message that a lost member may lack. A confirmation does not
// end that, because it may come from a member that is alone too.
func (c *core) hasOffer(now time.Time) bool {
	hasLostAll := len(c.peers) == 0 && len(c.lost.nodes) > 0
	return hasLostAll && now.Sub(c.own.lastSent) < keepTime
}

// expectsClaim reports whether Flush should wait for a lost member. They may really be dead, and then a program that
// flushes each message must not wait each time.
// So Flush does not wait if they have not answered the recent messages either.
func (c *core) expectsClaim() bool {
	rounds := int(confirmTime / tickInterval)
	if c.offers.claimant != "" {
		rounds = quickRounds
	}
	return len(c.lost.nodes) > 0 && c.offers.unclaimed < rounds
}

func (c *core) sendOffers(now time.Time) {
	o := &c.offers
	isBackingOff := o.unclaimed >= quickRounds && now.Sub(o.sent) < idleInterval
	if isBackingOff || !c.hasOffer(now) {
		return
	}
	o.sent = now
	if o.complete[o.claimant] < c.own.last { // otherwise only dead members may be left to ask
		o.unclaimed++
	}
	recent := c.lost.pick(recentLosses, c.random)
	anyLost := c.lost.pick(len(c.lost.nodes), c.random)
	claimant := cmp.Or(c.lost.find(o.claimant), recent)
	for _, to := range []*memberlist.Node{claimant, recent, anyLost} {
		if o.complete[to.Name] < c.own.last {
			c.sendOffer(now, to, offerCopies)
		}
	}
}

func (c *core) sendOffer(now time.Time, to *memberlist.Node, n int) {
	offer := c.newControl(now, verbOffer, false)
	offer.from = c.offers.tokenFor(now, to, c.random)
	offer.to = c.own.last
	offer.cluster = c.lost.cluster
	c.emit(to, false, repeat(offer.packet(), n)...)
}

// handleOffer answers at an address that this node knows. It opens no gap, which would be given up sooner than the
// offered messages expire.
func (c *core) handleOffer(now time.Time, offer *control) {
	to := cmp.Or(c.roster.find(now, offer.name), c.lost.find(offer.name))
	isOurs := to != nil && c.lost.cluster.Intersects(offer.cluster)
	if !isOurs || !c.acks.Take(now, offerCopies*answerInterval, answerBurst*answerInterval) {
		c.stats.NotAnswered++
		return
	}
	claim := c.newControl(now, verbClaim, false)
	claim.from = offer.from
	claim.to = c.history.completeUpTo(offer.sender)
	claim.fill(c.history.missing(offer.sender, offer.to), c.room)
	c.emit(to, false, repeat(claim.packet(), offerCopies)...)
}

// handleClaim sends the oldest claimed messages, in as many copies as an answer has room for.
func (c *core) handleClaim(now time.Time, claim *control) {
	to := c.offers.claim(now, claim.from)
	if to == nil {
		return
	}
	c.offers.complete[to.Name] = min(claim.to, c.own.last)
	c.unconfirmed.confirmUpTo(claim.to, now.Add(-claim.uptime))
	packets := packAnswer(now, c.store.oldest(c.own.sender, claim.spans, maxAnswer*c.room), c.room)
	if len(packets) > 0 {
		c.emit(to, false, slices.Repeat(packets, min(copies, maxAnswer/len(packets)))...)
	}
}
