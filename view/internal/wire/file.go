package wire

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/swimguard/memberlist/view/internal/state"
)

const (
	fileMagic = "MLVIEW"
	// MaxEntries bounds the entries that a voter has not applied. A coordinator proposes one at a time, and adds one at its election.
	MaxEntries = 1 << 16
)

// File is the stored state of a member. Its format is released: fileMagic, the version, the fields in
// this order, and the CRC-32C of all that.
type File struct {
	Rules       state.Rules // of the voter's log; stored as the version
	Name        string
	Disk, Epoch uint64
	Summary     state.Summary // Epoch + Outline.Number + Offset is the highest token at the time of writing

	VoterID             uint64 // 0: the member has not been a voter in this epoch
	HardState, Snapshot []byte // these and the entries after the snapshot are Raft's protocol buffers
	Entries             [][]byte

	// Appended fields.
	Offset uint64 // see state.State
	Floor  uint64 // see Message
}

// Encode returns the bytes of f.
func (f *File) Encode() []byte {
	b := encode(append([]byte(fileMagic), version(f.Rules)), f.Rules, (*codec).file, f)
	return binary.BigEndian.AppendUint32(b, checksum(b))
}

// DecodeFile reverses Encode.
func DecodeFile(b []byte) (*File, error) {
	head := len(fileMagic) + 1
	end := len(b) - crc32.Size
	switch {
	case end < head || !bytes.HasPrefix(b, []byte(fileMagic)):
		return nil, ErrDamaged
	case b[head-1] > newestVersion:
		return nil, ErrLater
	case checksum(b[:end]) != binary.BigEndian.Uint32(b[end:]):
		return nil, ErrDamaged
	}
	return decodeVersioned(b[head-1:end], (*codec).file)
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

func (c *codec) file(f *File) {
	c.name(&f.Name)
	c.id(&f.Disk)
	c.counter(&f.Epoch)
	c.summary(&f.Summary)
	c.counter(&f.VoterID)
	c.require((f.Epoch > 0) == (f.Summary.Rev > 0) && (f.Epoch > 0 || f.VoterID == 0))
	text(c, &f.HardState, MaxSize)
	text(c, &f.Snapshot, MaxSize)
	list(c, &f.Entries, MaxEntries, func(c *codec, e *[]byte) { text(c, e, MaxSize) })
	if c.more() {
		number(c, &f.Offset, state.MaxToken)
		number(c, &f.Floor, state.MaxToken)
	}
	if c.reading {
		f.Rules = c.rules
	}
}
