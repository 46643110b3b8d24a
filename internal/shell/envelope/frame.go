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
// The dialer sends the label header before its frame, the listener sends none. Both authenticate
// encrypted frames with the label.
//
// In version 2 of the encryption each frame is authenticated with the header of the frame before
// it.

const (
	// FrameHeaderLen is the size of the type and the length of an encrypted frame.
	FrameHeaderLen = 1 + 4

	// tableShrinks is the expected compression ratio of a member list, whose names and addresses
	// are much alike.
	tableShrinks = 8
)

// maxFirstFrame bounds the first frame of a stream in encryption version 2. It is enough for a ping
// with two names, even if compression makes it longer.
const maxFirstFrame = 4*swim.MaxNameLen + 1024

// A message of up to alwaysCompressed bytes is sent compressed even if that makes it longer, as in
// hashicorp/memberlist. A larger one is not, because random bytes grow by 37 %, which could exceed
// the size limit of a frame.
const alwaysCompressed = 32 << 10

// Errors for received frames.
var (
	ErrFrameTooLarge = fmt.Errorf("%w: larger than allowed", reason.ErrMalformed)
	ErrFrameEmpty    = fmt.Errorf("%w: empty frame", reason.ErrMalformed)
)

// Message is a message to send on a stream. It is produced in pieces, because a large member list
// in one buffer would take more memory than all the rest of a push/pull.
type Message struct {
	Size   int              // bytes of all pieces together
	Pieces iter.Seq[[]byte] // a piece is valid until the next; may be iterated again
	Plain  bool             // the message is not worth compressing
	Join   bool             // the message is the member list of a join

	UserState int // bytes of user state in the message
}

// Whole returns a message of one piece.
func Whole(msg []byte) Message {
	return Message{Size: len(msg), Pieces: func(yield func([]byte) bool) { yield(msg) }}
}

// AppendTo appends the whole message to dst.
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
	chain *chain // nil unless the stream uses encryption version 2

	// openerLabel is the label that the dialer has sent. It is nil if frames of the stream are
	// authenticated with this node's label.
	openerLabel []byte
}

// Frames returns the framing state for a new stream. own is true if this node has opened the
// stream.
func (c *Codec) Frames(own bool) Frames { return Frames{codec: c, own: own} }

// UseLabel makes f authenticate frames with the label that the dialer has sent, instead of this
// node's.
func (f *Frames) UseLabel(label string) { f.openerLabel = []byte(label) }

// Chain selects encryption version 2 for a stream that this node has opened. to is the name of the
// other node, or empty.
func (f *Frames) Chain(to string) { f.chain = &chain{to: to} }

// Chained reports whether the stream uses encryption version 2.
func (f *Frames) Chained() bool { return f.chain != nil }

// label returns the label that frames on the stream are authenticated with: this node's or, with
// SkipInboundLabelCheck, the dialer's.
func (f *Frames) label() []byte {
	if f.openerLabel != nil {
		return f.openerLabel
	}
	return f.codec.label
}

// chain is the state of a stream in encryption version 2, where each frame is authenticated with
// the header of the previous frame.
type chain struct {
	to     string      // the name of the other node, or empty
	frames uint8       // number of frames sent and received so far
	last   seal.Header // header of the last frame
	cipher seal.Cipher
}

// next counts a new frame, and returns the data with which the frame is authenticated.
func (c *chain) next(label []byte, to string) *seal.Scope {
	c.frames++
	return &seal.Scope{Label: label, To: to, Frame: c.frames, Previous: c.last}
}

// Wrap compresses and encrypts a message, as the settings say. If they ask for neither, the frame
// is msg itself.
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

// plaintext copies msg into a new buffer, at the offset body, and compresses it if compress is set.
// room is the extra capacity for headers and encryption.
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

// sealWhole encrypts a frame with encryption version 0 or 1, in place. frame must have room for the
// headers before the message.
func (f *Frames) sealWhole(out *Outgoing, frame []byte) ([]byte, error) {
	body, version := FrameHeaderLen+seal.OldHeaderLen, out.Version
	n := len(frame) - body + seal.OldOverhead(version)
	if version == seal.Padded {
		// seal.OldOverhead assumes a whole block of padding.
		n -= (len(frame) - body) % seal.BlockSize
	}
	if n > wire.MaxCiphertext {
		return nil, reason.MessageTooLarge(n, wire.MaxCiphertext)
	}
	frame[0] = byte(wire.TypeEncrypt)
	binary.BigEndian.PutUint32(frame[1:], uint32(n))
	header := frame[:FrameHeaderLen]
	return out.Keys.Primary().SealOld(header, version, frame[body:], slices.Concat(header, f.label()))
}

// sealParts encrypts a frame with encryption version 2, in parts that are authenticated separately.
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

// OpenWhole decrypts a frame of encryption version 0 or 1. sealed is the data after the frame's
// header.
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

// OpenParts reads the remaining bytes of a frame with take, and decrypts them with encryption
// version 2. It authenticates each part as soon as it has arrived. So a sender without the key can
// make this node read only one part, and cannot use up the stream slots for large frames.
func (f *Frames) OpenParts(ring *seal.Ring, remaining int, take func(remaining int) ([]byte, error)) (plain []byte, key *seal.RingKey, err error) {
	if seal.FIPSOnly {
		// f.chain stays nil, so the error is sent in version 1. A peer with SealPreferred then
		// falls back to that version.
		return nil, nil, seal.ErrFIPSOnly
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
	// Store the header even if the frame is refused, so that the other node can decrypt the error
	// response.
	c.last = seal.Header(header)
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
		if cap(plain)-len(plain) < len(part) { // grow in large steps; Open would copy for each part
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
