package swim

import (
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// Gossip brings each member each piece of news several times. Under load that is too expensive for large
// metadata. So a packet only offers such a record, and a member that lacks it sends a request:
//
//	── offer: names and incarnations ──►
//	◄───────────── request ─────────────
//	────────────── records ────────────►
//
// An offer counts as a transmission. The receiver remembers nothing: if its request or the answer is lost, it asks
// again when the next offer comes. A request has to repeat the random number of an offer. The answer goes to the address
// that got the offer, and only once. So a stranger cannot make a node send a record.

const (
	// Metadata of up to offerAbove bytes is never offered, because a request and its answer cost about as much in headers.
	offerAbove = 100

	// maxOffers is how many offers a node remembers: those of two seconds or more, with default settings.
	maxOffers = 256

	// No request is answered while requestBurst intervals of the budget are used up. Otherwise members that collect offers,
	// and then ask for everything, would stop all updates for minutes. The answers to one round cost up to 24 intervals by default.
	requestBurst = loadBurst + 24
)

// offer is an offer that this node has sent.
type offer struct {
	number uint32
	to     *member        // nil after the answer
	at     netip.AddrPort // the address of that member at the time
	about  []*member
}

// offers holds the last maxOffers offers.
type offers struct {
	sent []offer
	next int // the oldest, when sent is full

	// The offer of the packet that is being filled.
	about   []*member
	records []byte
}

// mayOffer reports whether a member that reads short records gets an offer of n in place of the record. Metadata of up to
// offerAbove or share bytes is sent. Urgent rounds offer nothing, because they do not wait for the budget that pays
// for answers. Records with keys are always sent. The name of this node must be short, so that an offer is shorter
// than its records.
func (c *Core) mayOffer(n *news, share int) bool {
	m := n.about
	return len(m.node.Meta) > max(offerAbove, share) && c.pacer.urgentRounds == 0 && len(c.load.offers.about) < wire.MaxOffered &&
		c.self != nil && len(c.p.Name) <= offerAbove && len(m.node.Name) <= math.MaxUint8 && !c.p.Identity.On && m.foreignVersions() == nil
}

// addToOffer adds n to the offer of the present packet, and returns how many bytes that takes.
func (c *Core) addToOffer(n *news) (size int) {
	o := &c.load.offers
	if len(o.about) == 0 {
		size = wire.CompoundPartLen + wire.OfferHeaderLen + len(c.p.Name)
	}
	before := len(o.records)
	o.about, o.records = append(o.about, n.about), wire.AppendOffered(o.records, n.incarnation, n.about.node.Name)
	return size + len(o.records) - before
}

// attachOffer adds the offer to the last datagram, unless the offer is empty. to is the receiver of that datagram.
func (c *Core) attachOffer(to *member) {
	o := &c.load.offers
	if len(o.about) == 0 {
		return
	}
	if o.next == len(o.sent) {
		o.sent = append(o.sent, offer{})
	}
	sent := &o.sent[o.next]
	o.next = (o.next + 1) % maxOffers
	*sent = offer{number: c.rng.Uint32(), to: to, at: to.node.addr(), about: append(sent.about[:0], o.about...)}
	c.attach(wire.Offer{Number: sent.number, From: wire.Bytes(c.p.Name), Records: o.records}.Append(c.fx.buf))
	o.about, o.records = o.about[:0], o.records[:0]
}

// handleOffer asks for the offered records that may be news. The request goes to the known address of a member
// that has been heard, or that has sent the offer from there. It is no longer than the offer. So a forged offer reaches
// no third party that the ack of a forged ping would not reach.
func (c *Core) handleOffer(now time.Time, sender netip.AddrPort, o *wire.Offer) {
	from := c.table.find(o.From)
	if from == nil || from == c.self || from.gone() {
		return
	}
	if sender != from.node.addr() && (!from.node.readsShort() || !c.heard(now, from)) {
		return
	}
	request := wire.Request{Number: o.Number}
	for bit, rest := uint64(1), o.Records; len(rest) > 0; bit <<= 1 {
		incarnation, name, after, _ := wire.CutOffered(rest)
		// A member that is gone may come back at another address with a lower incarnation. A record of this
		// node with the same incarnation may differ from the true one, and then needs a refutation.
		if m := c.table.find(name); m == nil || m.gone() || incarnation > m.incarnation || m == c.self && incarnation == m.incarnation {
			request.Wanted |= bit
		}
		rest = after
	}
	if request.Wanted != 0 {
		c.sendTo(from, request.Append(c.fx.buf))
	}
}

// handleRequest sends the present records of the members that a request asks for, and takes their bytes from the
// budget. It leaves out a member that has been accused since the offer, because the accusation may have raised
// the incarnation without bringing the record.
func (c *Core) handleRequest(now time.Time, r *wire.Request) {
	if c.load == nil {
		return
	}
	i := slices.IndexFunc(c.load.offers.sent, func(o offer) bool { return o.number == r.Number && o.to != nil })
	if i < 0 {
		return
	}
	o := &c.load.offers.sent[i]
	to, bytes, first := o.to, 0, len(c.fx.Datagrams)
	o.to = nil
	if to.node.addr() != o.at || c.pacer.paid.Sub(now) >= requestBurst*c.p.GossipInterval {
		return
	}
	for bit, m := range o.about {
		if r.Wanted>>bit&1 == 0 || m.node.State != Alive || m.details().departure != nil {
			continue
		}
		n := news{kind: wire.TypeAlive, about: m, incarnation: m.incarnation}
		buf := n.record(new(Versions)).AppendShort(c.fx.buf)
		size := len(buf) - len(c.fx.buf) + wire.CompoundPartLen
		if bytes == 0 {
			c.sendTo(to, buf)
		} else {
			c.attachOrSend(to, buf)
		}
		bytes += size
	}
	for i := first; i < len(c.fx.Datagrams); i++ {
		c.fx.Datagrams[i].Gossip = true // pings and acks must not wait behind them
	}
	c.pacer.paid = maxTime(c.pacer.paid, now).Add(c.costOf(bytes))
}
