package envelope

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A frame is one message on a stream:
//
//	frame     = 0a length[4] sealed(inner) | inner
//	inner     = compressed(message) | message
//	message   = type[1] body
//
// The dialer sends the label header before its frame, the listener sends none. Both
// authenticate encrypted frames with the label.
//
// In version 2 of the encryption each frame is authenticated with the header of the frame before it.

const (
	// FrameHeaderLen is the size of the type and the length of an encrypted frame.
	FrameHeaderLen = 1 + 4

	// Compression shrinks a table to about an eighth, because its names and addresses are alike.
	tableShrinks = 8
)

// maxFirstFrame is enough for a ping with two names, even if compression makes it longer.
const maxFirstFrame = 4*swim.MaxNameLen + 1024

// alwaysCompressed is the size up to which a message stays compressed although that has made it longer, as in v0.7.0.
// Random bytes grow by 37 %, which would take a large message over the limit of a frame.
const alwaysCompressed = 32 << 10

// Errors of frames that are received.
var (
	ErrFrameTooLarge = fmt.Errorf("%w: larger than allowed", reason.ErrMalformed)
	ErrFrameEmpty    = fmt.Errorf("%w: empty frame", reason.ErrMalformed)
)

// Message is a message for a stream, in pieces. In one piece, a large table would
// take more memory than all the rest of an exchange.
type Message struct {
	Size   int              // bytes of all pieces together
	Pieces iter.Seq[[]byte] // each is valid until the next one; can be repeated
	Plain  bool             // it is not worth compressing
	Join   bool             // it is the table of a join
}

// Whole returns a message of one piece.
func Whole(msg []byte) Message {
	return Message{Size: len(msg), Pieces: func(yield func([]byte) bool) { yield(msg) }}
}

// AppendTo appends all pieces.
func (o Message) AppendTo(dst []byte) []byte {
	for piece := range o.Pieces {
		dst = append(dst, piece...)
	}
	return dst
}

// Frames wraps and unwraps the frames of one stream.
type Frames struct {
	codec *Codec
	own   bool   // this node opened the stream
	chain *chain // nil unless the stream is in version 2 of the encryption

	// openerLabel is the label that the other end sent when it opened the stream. It is nil
	// if frames of the stream are authenticated with this node's label.
	openerLabel []byte
}

// Frames returns the state of a new stream. own says that this node has opened it.
func (c *Codec) Frames(own bool) Frames { return Frames{codec: c, own: own} }

// UseLabel authenticates the frames with the label that the opener has sent.
func (f *Frames) UseLabel(label string) { f.openerLabel = []byte(label) }

// Chain puts a stream that this node has opened into version 2. to is the name of the other node, or empty.
func (f *Frames) Chain(to string) { f.chain = &chain{to: to} }

// Chained reports whether the stream is in version 2.
func (f *Frames) Chained() bool { return f.chain != nil }

// label returns the label that frames on the stream are authenticated with: the label of
// this node or, with SkipInboundLabelCheck, the label that the opener of the stream uses.
func (f *Frames) label() []byte {
	if f.openerLabel != nil {
		return f.openerLabel
	}
	return f.codec.label
}

// chain links the frames of a stream in version 2.
type chain struct {
	to     string      // the name of the other node, or empty
	frames uint8       // sent and received so far
	last   seal.Header // of the last frame
	cipher seal.Cipher
}

// next counts a frame and returns its scope.
func (c *chain) next(label []byte, to string) *seal.Scope {
	c.frames++
	return &seal.Scope{Label: label, To: to, Frame: c.frames, Previous: c.last}
}

// Wrap compresses and encrypts a message, as the settings say. If they ask for neither, the frame is msg itself.
func (f *Frames) Wrap(msg Message) (frame Message, err error) {
	if msg.Size > wire.MaxDecompressed {
		return frame, reason.MessageTooLarge(msg.Size, wire.MaxDecompressed)
	}
	out := f.codec.settings.Outgoing()
	compress := f.codec.settings.Compression() != "" && !msg.Plain
	var b []byte
	switch {
	case f.chain != nil:
		b, err = f.sealParts(out.Keys.Primary(), f.plaintext(msg, compress && msg.Size > wire.TooShort, 0, 0))
	case out.Encrypt:
		b, err = f.sealWhole(&out, f.plaintext(msg, compress, FrameHeaderLen+seal.OldHeaderLen, FrameHeaderLen+seal.OldOverhead(out.Version)))
	case compress:
		b = f.plaintext(msg, true, 0, 0)
	default:
		return msg, nil
	}
	return Whole(b), err
}

// plaintext returns msg in one piece, which begins at the index body. room is the capacity for all but the message.
func (f *Frames) plaintext(msg Message, compress bool, body, room int) []byte {
	if !compress {
		return msg.AppendTo(make([]byte, body, room+msg.Size))
	}
	b := f.codec.compressStream(make([]byte, body, room+msg.Size/tableShrinks), msg)
	if len(b)-body > msg.Size && msg.Size > alwaysCompressed {
		return msg.AppendTo(b[:body])
	}
	return b
}

// sealWhole encrypts a frame in version 0 or 1, in place. The message stands behind the room for the headers.
func (f *Frames) sealWhole(out *Outgoing, frame []byte) ([]byte, error) {
	body, version := FrameHeaderLen+seal.OldHeaderLen, out.Version
	n := len(frame) - body + seal.OldOverhead(version)
	if version == seal.Padded {
		n -= (len(frame) - body) % seal.BlockSize // seal.OldOverhead counts a whole block of padding
	}
	if n > wire.MaxCiphertext {
		return nil, reason.MessageTooLarge(n, wire.MaxCiphertext)
	}
	frame[0] = byte(wire.TypeEncrypt)
	binary.BigEndian.PutUint32(frame[1:], uint32(n))
	header := frame[:FrameHeaderLen]
	return out.Keys.Primary().SealOld(header, version, frame[body:], slices.Concat(header, f.label()))
}

// sealParts encrypts a frame in version 2.
func (f *Frames) sealParts(key *seal.RingKey, plain []byte) ([]byte, error) {
	c := f.chain
	n := seal.FrameLen(len(plain))
	if n > wire.MaxCiphertext {
		return nil, reason.MessageTooLarge(n, wire.MaxCiphertext)
	}
	if key == nil {
		return nil, seal.ErrNoKeys
	}
	c.last = f.codec.Sealer.Begin(&c.cipher, key, c.next(f.label(), c.to))
	frame := append(make([]byte, 0, FrameHeaderLen+n), byte(wire.TypeEncrypt))
	frame = append(binary.BigEndian.AppendUint32(frame, uint32(n)), c.last[:]...)
	return c.cipher.SealParts(frame, plain), nil
}

// OpenWhole decrypts a frame in version 0 or 1. sealed is what follows its header.
func (f *Frames) OpenWhole(ring *seal.Ring, header, sealed []byte) ([]byte, *seal.RingKey, error) {
	plain, key, err := f.open(ring, header, sealed)
	if err != nil && !errors.Is(err, reason.ErrDecrypt) {
		err = fmt.Errorf("%w: %w", reason.ErrDecrypt, err)
	}
	return plain, key, err
}

// open decrypts what follows the header of a frame. The frame is authenticated with its
// header and a label: the one that the stream carries or, if a proxy has removed that,
// the label of this node.
func (f *Frames) open(ring *seal.Ring, header, sealed []byte) ([]byte, *seal.RingKey, error) {
	if f.openerLabel != nil && !bytes.Equal(f.openerLabel, f.codec.label) {
		// ring.Open may overwrite its input when it fails, and sealed is needed again below.
		plain, key, err := ring.Open(bytes.Clone(sealed), slices.Concat(header, f.openerLabel))
		if err == nil {
			return plain, key, nil
		}
		f.openerLabel = nil
	}
	return ring.Open(sealed, slices.Concat(header, f.codec.label))
}

// OpenParts decrypts a frame in version 2, whose n bytes it gets from take. It opens each part as soon as the part has
// arrived. So the node reads one part of a non-member's frame at most, and that takes none of the places for large frames.
func (f *Frames) OpenParts(ring *seal.Ring, remaining int, take func(remaining int) ([]byte, error)) (plain []byte, key *seal.RingKey, err error) {
	if seal.FIPSOnly {
		return nil, nil, seal.ErrFIPSOnly // without a chain the answer is in version 1, to which SealPreferred falls back
	}
	if f.chain == nil {
		if f.own {
			return nil, nil, reason.ErrOtherStream
		}
		if remaining > maxFirstFrame {
			return nil, nil, ErrFrameTooLarge
		}
		f.chain = new(chain)
	}
	if remaining <= seal.Overhead {
		return nil, nil, ErrFrameEmpty
	}
	header, err := take(seal.HeaderLen)
	if err != nil {
		return nil, nil, err
	}
	c := f.chain
	scope := c.next(f.label(), f.codec.name)
	c.last = seal.Header(header) // also if the frame is refused, so that the other node can open the error
	key = ring.WithID(c.last.KeyID())
	if key == nil {
		return nil, nil, seal.UnknownKeyError(c.last.KeyID())
	}
	remaining -= seal.HeaderLen
	for index := uint32(0); remaining > 0; index++ {
		part, err := take(min(remaining, seal.PartLen+seal.TagLen))
		if err != nil {
			return nil, nil, err
		}
		remaining -= len(part)
		if cap(plain)-len(plain) < len(part) { // Open would copy all earlier parts for each new one
			plain = slices.Grow(plain, len(part)+min(len(plain), remaining))
		}
		open := func() (ok bool) {
			scope.Label = f.label()
			c.cipher.Reset(&key.Key, &c.last, scope)
			c.cipher.SetPart(index, remaining == 0)
			plain, ok = c.cipher.Open(plain, part)
			return ok
		}
		if open() {
			continue
		}
		if c.frames > 1 {
			return nil, nil, reason.ErrOtherStream
		}
		f.openerLabel = nil // a proxy may have removed the label
		if !open() {
			return nil, nil, reason.ErrNotForUs
		}
	}
	return plain, key, nil
}
