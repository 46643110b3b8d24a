package wire

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/swimguard/memberlist/view/internal/state"
)

const (
	fileMagic   = "MLVIEW"
	fileVersion = 1
	// MaxEntries bounds the entries that a voter has not applied. A coordinator proposes one at a time, and adds one at its election.
	MaxEntries = 1 << 16
)

// File is the stored state of a member. Its format is released: fileMagic, fileVersion, the fields in
// this order, and the CRC-32C of all that.
type File struct {
	Name        string
	Disk, Epoch uint64
	Outline     state.Outline // Epoch + Outline.Number is the highest token at the time of writing

	Seat                uint64 // 0: the member has not been a voter in this epoch
	HardState, Snapshot []byte // these and the entries after the snapshot are Raft's protocol buffers
	Entries             [][]byte
}

// Encode returns the bytes of f.
func (f *File) Encode() []byte {
	b := encode(append([]byte(fileMagic), fileVersion), (*codec).file, f)
	return binary.BigEndian.AppendUint32(b, checksum(b))
}

// DecodeFile reverses Encode.
func DecodeFile(b []byte) (*File, error) {
	head, end := len(fileMagic)+1, len(b)-crc32.Size
	switch {
	case end < head || !bytes.HasPrefix(b, []byte(fileMagic)):
		return nil, ErrDamaged
	case b[head-1] > fileVersion:
		return nil, ErrLater
	case checksum(b[:end]) != binary.BigEndian.Uint32(b[end:]):
		return nil, ErrDamaged
	}
	return decode(b[head:end], (*codec).file)
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

func (c *codec) file(f *File) {
	c.name(&f.Name)
	c.id(&f.Disk)
	c.counter(&f.Epoch)
	c.outline(&f.Outline)
	c.counter(&f.Seat)
	c.require((f.Epoch > 0) == (f.Outline.Rev > 0) && (f.Epoch > 0 || f.Seat == 0))
	text(c, &f.HardState, MaxSize)
	text(c, &f.Snapshot, MaxSize)
	list(c, &f.Entries, MaxEntries, func(c *codec, e *[]byte) { text(c, e, MaxSize) })
}
