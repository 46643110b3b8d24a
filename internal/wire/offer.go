package wire

import (
	"encoding/binary"
	"math"
)

// Offer and Request share the type byte of a short record, and differ from it in the form byte. An
// offer lists member records that its sender has. The receiver answers with a request for those
// that it wants:
//
//	0f  08  number[4]  length[1] sender  {incarnation[varint]  length[1] name}...
//	0f  10  number[4]  wanted[varint]
const (
	formOffer   = 8
	formRequest = 16

	// MaxOffered bounds the records in an Offer, because Request.Wanted has one bit for each.
	MaxOffered = 64

	// OfferHeaderLen is the length of an offer without the name of its sender and without records.
	OfferHeaderLen = 7
)

// Offer lists member records that its sender has, by name and incarnation.
type Offer struct {
	Number  uint32 // random; the request repeats it
	From    []byte // the name of the sender, 255 bytes at most
	Records []byte // write it with AppendOffered, read it with CutOffered
}

// Request asks for some records of the Offer with the same Number.
type Request struct {
	Number uint32
	Wanted uint64 // bit i selects record i of the offer; never zero
}

// IsOffer reports whether the body of a message of TypeShortAlive is an Offer.
func IsOffer(body []byte) bool { return len(body) > 0 && body[0] == formOffer }

// IsRequest reports whether the body of a message of TypeShortAlive is a Request.
func IsRequest(body []byte) bool { return len(body) > 0 && body[0] == formRequest }

// AppendOffered appends one record to Offer.Records. The name has 255 bytes at most.
func AppendOffered(records []byte, incarnation uint32, name string) []byte {
	return append(append(binary.AppendUvarint(records, uint64(incarnation)), byte(len(name))), name...)
}

// CutOffered reads the first record of Offer.Records. ok is false if there is no whole one.
func CutOffered(records []byte) (incarnation uint32, name, rest []byte, ok bool) {
	number, n := binary.Uvarint(records)
	if n <= 0 || number > math.MaxUint32 {
		return 0, nil, nil, false
	}
	name, rest, ok = cutName(records[n:])
	return uint32(number), name, rest, ok
}

// cutName reads a name with a one-byte length prefix.
func cutName(b []byte) (name, rest []byte, ok bool) {
	if len(b) == 0 || len(b) <= int(b[0]) {
		return nil, nil, false
	}
	end := 1 + int(b[0])
	return b[1:end:end], b[end:], true
}

// Append appends the message with its type byte.
func (m Offer) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, byte(TypeShortAlive), formOffer), m.Number)
	return append(append(append(dst, byte(len(m.From))), m.From...), m.Records...)
}

// Decode reads the body of an offer, which is all of b.
func (m *Offer) Decode(b []byte) error {
	if len(b) < 5 {
		return ErrShort
	}
	from, records, ok := cutName(b[5:])
	if !ok {
		return ErrShort
	}
	for n, rest := 0, records; len(rest) > 0; n++ {
		_, _, rest, ok = CutOffered(rest)
		if !ok || n == MaxOffered {
			return &MalformedError{Message: "offer", Field: "Records", Reason: "not up to 64 whole records"}
		}
	}
	*m = Offer{Number: binary.BigEndian.Uint32(b[1:]), From: from, Records: records}
	return nil
}

// Append appends the message with its type byte.
func (m Request) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, byte(TypeShortAlive), formRequest), m.Number)
	return binary.AppendUvarint(dst, m.Wanted)
}

// Decode reads the body of a request, which is all of b.
func (m *Request) Decode(b []byte) error {
	if len(b) < 6 {
		return ErrShort
	}
	wanted, n := binary.Uvarint(b[5:])
	if wanted == 0 || 5+n != len(b) {
		return &MalformedError{Message: "request", Field: "Wanted", Reason: "not one number above zero"}
	}
	*m = Request{Number: binary.BigEndian.Uint32(b[1:]), Wanted: wanted}
	return nil
}
