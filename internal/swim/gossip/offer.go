package gossip

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// Gossip delivers each update to each member several times. During high churn that is too expensive
// for large metadata. So gossip then carries only an offer: a member's name and incarnation. A
// receiver that lacks this member's record requests it:
//
//	── offer: names and incarnations ──►
//	◄───────────── request ─────────────
//	────────────── records ────────────►
//
// An offer counts as sending the update once. The receiver keeps no state: if its request or the
// answer is lost, it asks again after the next offer. A request has to repeat the random number of
// an offer. The answer goes to the address that got the offer, and only once. So a non-member
// cannot make a node send a record.

const (
	// Metadata of up to OfferAbove bytes is always gossiped in full. Letting receivers request it
	// would cost about as much in headers.
	OfferAbove = 100

	// maxOffers is how many sent offers of records a node remembers, so that it can answer requests
	// for them. By default that covers at least two seconds.
	maxOffers = 256

	// requestBurst keeps requests for members' metadata from blocking gossip for minutes. The
	// answers count against the gossip rate limit, and requests are ignored once that is overdrawn
	// by requestBurst GossipIntervals. So by default they delay the next update by 10 s at most.
	// The 24 leaves room for the answers to one gossip round, which cost at most 24 intervals.
	requestBurst = churnBurst + 24
)

// offer is a sent list of members whose full records the receiver may request.
type offer struct {
	number uint32
	to     *table.Member  // nil after the answer
	at     netip.AddrPort // the address of that member at the time
	about  []*table.Member
}

// Offers remembers which records this node has recently offered to send, and to whom.
type Offers struct {
	sent []offer
	// next is where in sent the next entry is stored. Once sent is full, it overwrites the oldest.
	next int

	// The members whose records the packet being built offers to send, and their encoded names and
	// incarnations.
	about   []*table.Member
	records []byte
}

// Len returns how many members' records the packet being built offers to send on request.
func (o *Offers) Len() int { return len(o.about) }

// Add puts a member's name and incarnation into the packet being built, so that the receiver can
// request its record. It returns the bytes needed. from is this node's name.
func (o *Offers) Add(n *table.Update, name, from string) (size int) {
	if len(o.about) == 0 {
		size = wire.CompoundPartLen + wire.OfferHeaderLen + len(from)
	}
	before := len(o.records)
	o.about = append(o.about, n.About)
	o.records = wire.AppendOffered(o.records, n.Incarnation, name)
	return size + len(o.records) - before
}

// Append encodes the names collected by Add, and appends them to dst. It remembers the receiver,
// to, and its address, at, for a later request. number must be random.
func (o *Offers) Append(dst []byte, number uint32, from string, to *table.Member, at netip.AddrPort) []byte {
	if o.next == len(o.sent) {
		o.sent = append(o.sent, offer{})
	}
	sent := &o.sent[o.next]
	o.next = (o.next + 1) % maxOffers
	*sent = offer{number: number, to: to, at: at, about: append(sent.about[:0], o.about...)}
	dst = wire.Offer{Number: number, From: wire.Bytes(from), Records: o.records}.Append(dst)
	o.about, o.records = o.about[:0], o.records[:0]
	return dst
}

// Take looks up the sent offer that a request refers to by number. It returns the receiver, its
// address, and the members whose records it may request. Each offer is returned only once; to is
// nil if there is none.
func (o *Offers) Take(number uint32) (to *table.Member, at netip.AddrPort, about []*table.Member) {
	for i := range o.sent {
		if sent := &o.sent[i]; sent.number == number && sent.to != nil {
			to, sent.to = sent.to, nil
			return to, sent.at, sent.about
		}
	}
	return nil, at, nil
}

// MayOffer reports whether gossip may leave out a record with meta bytes of metadata, and let
// receivers request it. It may not while urgent updates wait, because those ignore the rate limit
// that the answers count against.
func (p *Pacer) MayOffer(meta int) bool { return meta > OfferAbove && p.updates.urgentRounds == 0 }

// MayAnswerRequest reports whether the gossip rate limit allows sending requested records now.
func (p *Pacer) MayAnswerRequest(now time.Time) bool {
	return p.Debt(now) < requestBurst*p.params.GossipInterval
}

// AnsweredRequest counts the bytes of requested records against the gossip rate limit.
func (p *Pacer) AnsweredRequest(now time.Time, bytes int) {
	p.updates.busyUntil = swim.MaxTime(p.updates.busyUntil, now).Add(p.CostOf(bytes))
}
