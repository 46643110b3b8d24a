package broadcast

import (
	"encoding/binary"
	"math"
	"time"
)

// A packet is magic and one or more records. docs/formats.md has their layout.
const (
	magic = "\xc1mlb" // neither UTF-8 nor MessagePack has the first byte

	maxPacket = 1170 // fits into an MTU of 1,280 bytes

	// recordOverhead bounds a record without its name and payload: three lengths, kind, hops, session and three numbers.
	recordOverhead = 3*2 + 1 + 1 + 8 + 10 + 10 + 6

	// maxHops ends the travel of a copy even if the members have forgotten it. 100,000 members need about 20.
	maxHops = 64

	maxAge = time.Duration(1<<41) * time.Millisecond // 70 years, in six bytes
)

// The kinds of records. A member forwards kinds that it does not know.
const (
	kindMessage = 0
	kindMark    = 1 // has no payload, and only points to the sender's last message
)

// sender is one process of a member.
type sender struct {
	name    string
	session uint64 // random
}

type record struct {
	sender
	kind, hops  uint8  // hops is how often the record may still be forwarded
	number      uint64 // counts the sender's records from 1
	previous    uint64 // the number of the sender's last message before this record, or 0
	previousAge time.Duration
	payload     []byte
	extension   []byte // fields of a later release
}

func (r record) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{r.kind, r.hops}, r.session)
	for _, n := range []uint64{r.number, r.previous, uint64(min(r.previousAge, maxAge).Milliseconds())} {
		b = binary.AppendUvarint(b, n)
	}
	b = appendField(appendField(b, []byte(r.name)), r.payload)
	return appendField(nil, append(b, r.extension...))
}

func appendField(dst, field []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(field))), field...)
}

// decode reads the first record, which borrows from b.
func decode(b []byte) (r record, rest []byte, ok bool) {
	const fixed = 10
	packet := reader{b: b}
	body := packet.field()
	if len(body) < fixed || len(body) > maxPacket {
		return record{}, nil, false
	}
	r.kind, r.hops, r.session = body[0], body[1], binary.BigEndian.Uint64(body[2:])
	in := reader{b: body[fixed:]}
	r.number = in.number()
	r.previous = in.number()
	r.previousAge = time.Duration(min(in.number(), uint64(maxAge.Milliseconds()))) * time.Millisecond
	r.name = string(in.field())
	r.payload = in.field()
	r.extension = in.b
	return r, packet.b, !in.short && r.name != "" && r.previous < r.number && r.number <= math.MaxInt64
}

// reader returns zero values once its bytes have run short.
type reader struct {
	b     []byte
	short bool
}

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.b)
	if size <= 0 {
		*r = reader{short: true}
		return 0
	}
	r.b = r.b[size:]
	return n
}

func (r *reader) field() []byte {
	size := r.number()
	if size > uint64(len(r.b)) {
		*r = reader{short: true}
		return nil
	}
	field := r.b[:size]
	r.b = r.b[size:]
	return field
}
