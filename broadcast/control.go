package broadcast

import (
	"bytes"
	"math"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// control is what two members say to each other to find and repair losses. It travels as the payload of a mark that
// points to nothing, which members with this package's first release ignore.
type control struct {
	sender
	verb    uint64
	overTCP bool          // so the answer must use TCP too
	uptime  time.Duration // since the sender's Create
	queued  uint64        // only in an ack: see queuedForAck; earlier releases send 0

	// A digest has the changes of its sender's history after version from, and up to version to. Its ack repeats both.
	// An offer has a random token in from, and its sender's last message in to. Its claim repeats the token, and has in
	// to the message up to which nothing is missing.
	from, to uint64
	cluster  swim.ClusterIDs // only in an offer
	spans    []span
}

// The verbs. A member ignores those that it does not know.
const (
	verbDigest  = iota // each span ends with the newest known message of a sender
	verbAck            // the span says up to which message of the digest's sender nothing is missing
	verbRequest        // the spans are missing
	verbOffer          // the sender may have messages that no other member has: see offer.go
	verbClaim          // answers an offer: the spans are missing
)

// span is the messages of one sender that have a number above after, and up to last.
type span struct {
	sender
	after, last uint64
	age         time.Duration // of the message last
}

// controlOverhead bounds a control without the name of its sender, and without spans.
const controlOverhead = recordOverhead + 1 + 1 + 6 + 2*10

// shortestSpan is the least size of a span without its name.
const shortestSpan = 5

func (s span) append(dst []byte) []byte {
	dst = appendField(dst, []byte(s.name))
	return appendNumbers(dst, s.session, s.after, s.last, milliseconds(s.age))
}

// fill adds as many of the first spans as fit into room, and returns their number. A span that fits into no packet,
// because two names are very long, counts but is left out.
func (c *control) fill(spans []span, room int) (n int) {
	size := controlOverhead + len(c.name)
	var scratch []byte
	c.spans = slices.Grow(c.spans, len(spans))
	for _, s := range spans {
		scratch = s.append(scratch[:0])
		size += len(scratch)
		if n > 0 && size > room {
			break
		}
		if size <= maxPacket {
			c.spans = append(c.spans, s)
		}
		n++
	}
	return n
}

func (c *control) packet() []byte {
	flags := c.queued << 1
	if c.overTCP {
		flags |= 1
	}
	payload := appendNumbers(nil, c.verb, flags, milliseconds(c.uptime), c.from, c.to)
	if c.verb == verbOffer {
		payload = appendField(payload, c.cluster)
	}
	for _, s := range c.spans {
		payload = s.append(payload)
	}
	r := record{sender: c.sender, kind: kindMark, number: 1, payload: payload}
	return append([]byte(magic), r.encode(r.made)...)
}

func decodeControl(r *record) (c control, ok bool) {
	in := reader{b: r.payload}
	c.sender = r.sender
	c.verb = in.number()
	if c.verb > verbClaim {
		return c, true
	}
	flags := in.number()
	c.overTCP = flags&1 != 0
	c.queued = flags >> 1
	c.uptime = in.duration()
	c.from = in.number()
	c.to = in.number()
	if c.verb == verbOffer {
		c.cluster = bytes.Clone(swim.ReceivedIDs(in.field()))
	}
	for len(in.b) > 0 {
		var s span
		s.name = string(in.field())
		s.session = in.number()
		s.after = in.number()
		s.last = in.number()
		s.age = in.duration()
		if s.name == "" || s.after > s.last || s.last > math.MaxInt64 {
			return control{}, false
		}
		c.spans = append(c.spans, s)
	}
	return c, !in.short
}
