package envelope

import (
	"encoding/binary"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/wire"
)

// A label header precedes each packet, and the frame of the dialer on a stream:
//
//	0xf4  length[1]  label[length]        1 <= length <= LabelMaxSize

// LabelHeader returns the header of this node, which is empty for the empty label.
func (c *Codec) LabelHeader() []byte { return c.labelHeader }

// PeekLabel returns the label with which a stream begins, and the size of its header. Both are zero
// if there is no header. peek must return the first n bytes of the stream, or more, or an error.
func PeekLabel(peek func(n int) ([]byte, error)) (label string, size int, err error) {
	b, err := peek(1)
	if err != nil || wire.Type(b[0]) != wire.TypeLabel {
		return "", 0, err
	}
	b, err = peek(wire.LabelHeaderLen)
	if err != nil {
		return "", 0, err
	}
	if b[1] == 0 {
		return "", 0, reason.AsMalformed(wire.ErrLabelEmpty)
	}
	size = wire.LabelHeaderLen + int(b[1])
	b, err = peek(size)
	if err != nil {
		return "", 0, err
	}
	return string(b[wire.LabelHeaderLen:size]), size, nil
}

// beginsWithFrameHeader reports whether label begins like the header of an encrypted frame of n
// sealed bytes. With such a label, an attacker could replay a stream's frame as a valid packet.
func beginsWithFrameHeader(label []byte, n int) bool {
	return len(label) >= FrameHeaderLen && wire.Type(label[0]) == wire.TypeEncrypt && binary.BigEndian.Uint32(label[1:]) == uint32(n)
}
