package wire

import (
	"encoding/binary"
	"math"
	"net"
)

// A short record is a compact encoding of an Alive, which leaves out field names and default
// values:
//
//	0f  form[1]  incarnation[varint]  length[1] name  address[4|16]  [port[2]]  [versions[6]  flags[1]]  metadata
//
// The metadata runs to the end of the message, so a short record can be sent only in packets. These
// are the bits of form; all others are zero.
const (
	formIPv6     = 1 // the address has 16 bytes
	formPort     = 2 // the port is present; otherwise it is defaultPort
	formVersions = 4 // the version bytes are present; otherwise they are defaultVersions

	defaultPort = 7946
	// defaultVersions has the default protocol version, no Delegate versions, and the flags for
	// crash-detection connections and FlagShort.
	defaultVersions = "\x01\x05\x02\x00\x00\x00\x60"

	// FlagShort in the seventh version byte says that the member reads short records.
	FlagShort = 64
)

// AppendShort appends m as a short record. It falls back to Append if m does not fit that format:
// if it does not have exactly seven version bytes (for example because of a Credential), its name
// is longer than 255 bytes, or its address is invalid.
func (m Alive) AppendShort(dst []byte) []byte {
	isIP := len(m.Addr) == net.IPv4len || len(m.Addr) == net.IPv6len
	if len(m.Vsn) != len(defaultVersions) || len(m.Node) > math.MaxUint8 || !isIP {
		return m.Append(dst)
	}
	form := len(dst) + 1
	dst = binary.AppendUvarint(append(dst, byte(TypeShortAlive), 0), uint64(m.Incarnation))
	dst = append(append(append(dst, byte(len(m.Node))), m.Node...), m.Addr...)
	if len(m.Addr) == net.IPv6len {
		dst[form] |= formIPv6
	}
	if m.Port != defaultPort {
		dst[form] |= formPort
		dst = binary.BigEndian.AppendUint16(dst, m.Port)
	}
	if string(m.Vsn) != defaultVersions {
		dst[form] |= formVersions
		dst = append(dst, m.Vsn...)
	}
	return append(dst, m.Meta...)
}

// DecodeShort is Decode for the body of a short record, which is all of b. Empty metadata is nil.
// The caller must not modify m.Vsn.
func (m *Alive) DecodeShort(b []byte) error {
	if len(b) == 0 {
		return ErrShort
	}
	form := b[0]
	if form&^(formIPv6|formPort|formVersions) != 0 {
		return &MalformedError{Message: "short record", Reason: "unknown form"}
	}
	incarnation, n := binary.Uvarint(b[1:])
	if n < 0 || incarnation > math.MaxUint32 {
		return &MalformedError{Message: "short record", Field: "Incarnation", Reason: "more than 32 bits"}
	}
	b = b[1+n:]
	if n == 0 || len(b) == 0 {
		return ErrShort
	}
	nameLen := int(b[0])
	addrLen := net.IPv4len
	portLen := 0
	vsnLen := 0
	if form&formIPv6 != 0 {
		addrLen = net.IPv6len
	}
	if form&formPort != 0 {
		portLen = 2
	}
	if form&formVersions != 0 {
		vsnLen = len(defaultVersions)
	}
	b = b[1:]
	if len(b) < nameLen+addrLen+portLen+vsnLen {
		return ErrShort
	}
	cut := func(size int) (field []byte) {
		field, b = b[:size:size], b[size:]
		return field
	}
	*m = Alive{Incarnation: uint32(incarnation), Port: defaultPort, Vsn: Bytes(defaultVersions)}
	m.Node = cut(nameLen)
	m.Addr = cut(addrLen)
	if portLen > 0 {
		m.Port = binary.BigEndian.Uint16(cut(portLen))
	}
	if vsnLen > 0 {
		m.Vsn = cut(vsnLen)
	}
	if len(b) > 0 {
		m.Meta = cut(len(b))
	}
	return nil
}
