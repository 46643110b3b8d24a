package wire

import (
	"encoding/binary"
	"hash/crc32"
)

// PutChecksum writes a checksum of b[ChecksumLen:] into the first ChecksumLen bytes of
// b, which the caller has left free. b must be at least that long.
func PutChecksum(b []byte) {
	_ = b[ChecksumLen-1]
	b[0] = byte(TypeChecksum)
	binary.BigEndian.PutUint32(b[1:], crc32.ChecksumIEEE(b[ChecksumLen:]))
}

// CutChecksum verifies and removes the checksum in front of a packet. The payload borrows from b,
// and may be empty. A packet without a checksum is returned unchanged, because the checksum is
// optional. So is a packet that ends within its checksum, which then fails to decode. The error is
// a *ChecksumError.
func CutChecksum(b []byte) (payload []byte, err error) {
	if len(b) < ChecksumLen || Type(b[0]) != TypeChecksum {
		return b, nil
	}
	payload = b[ChecksumLen:]
	announced := binary.BigEndian.Uint32(b[1:])
	if computed := crc32.ChecksumIEEE(payload); computed != announced {
		return nil, &ChecksumError{Computed: computed, Announced: announced}
	}
	return payload, nil
}
