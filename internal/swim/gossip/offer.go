package gossip

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// Gossip brings each member each update several times. Under load that is too expensive for large
// metadata. So a packet only offers such a record, and a member that lacks it sends a request:
//
//	── offer: names and incarnations ──►
//	◄───────────── request ─────────────
//	────────────── records ────────────►
//
// An offer counts as a transmission. The receiver remembers nothing: if its request or the answer is lost, it asks
// again when the next offer comes. A request has to repeat the random number of an offer. The answer goes to the address
// that got the offer, and only once. So a non-member cannot make a node send a record.

const (
	// Metadata of up to OfferAbove bytes is never offered, because a request and its answer cost about as much in headers.
	OfferAbove = 100

	// maxOffers is how many offers a node remembers: those of two seconds or more, with default settings.
	maxOffers = 256

	// No request is answered while requestBurst intervals of the budget are used up. Otherwise members that collect offers,
	// and then ask for everything, would stop all updates for minutes. The answers to one round cost up to 24 intervals by default.
	// With default settings, such requests delay the next update of this node by 10 s at most.
	requestBurst = loadBurst + 24
)

// offer is an offer that this node has sent.
type offer struct {
	number uint32
	to     *table.Member  // nil after the answer
	at     netip.AddrPort // the address of that member at the time
	about  []*table.Member
}

// Offers holds the last maxOffers offers.
type Offers struct {
	sent []offer
	next int // the oldest, when sent is full

	// The offer of the packet that is being filled.
	about   []*table.Member
	records []byte
}

// Len returns how many records the offer of the present packet names.
func (o *Offers) Len() int { return len(o.about) }

// Add adds a record to that offer, and returns how many bytes that takes. from is the name of this node.
func (o *Offers) Add(n *table.Update, name, from string) (size int) {
	if len(o.about) == 0 {
		size = wire.CompoundPartLen + wire.OfferHeaderLen + len(from)
	}
	before := len(o.records)
	o.about = append(o.about, n.About)
	o.records = wire.AppendOffered(o.records, n.Incarnation, name)
	return size + len(o.records) - before
}

// Append appends the message of that offer, and remembers that it goes to a member at an address. number must be random.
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

// Take returns the offer with that number, but only once. to is nil if there is none.
func (o *Offers) Take(number uint32) (to *table.Member, at netip.AddrPort, about []*table.Member) {
	for i := range o.sent {
		if sent := &o.sent[i]; sent.number == number && sent.to != nil {
			to, sent.to = sent.to, nil
			return to, sent.at, sent.about
		}
	}
	return nil, at, nil
}

// MayOffer reports whether a record with that much metadata may be offered in place of being sent.
// Urgent rounds offer nothing, because they do not wait for the budget that pays for answers.
func (p *Pacer) MayOffer(meta int) bool { return meta > OfferAbove && p.updates.urgentRounds == 0 }

// MayAnswerRequest reports whether the budget allows the answer to a request.
func (p *Pacer) MayAnswerRequest(now time.Time) bool {
	return p.Debt(now) < requestBurst*p.params.GossipInterval
}

// AnsweredRequest takes the bytes of an answer from the budget.
func (p *Pacer) AnsweredRequest(now time.Time, bytes int) {
	p.updates.busyUntil = swim.MaxTime(p.updates.busyUntil, now).Add(p.CostOf(bytes))
}
