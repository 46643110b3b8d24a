package memberlist

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// In version 2 of the encryption each frame of a stream is authenticated with the header of the frame
// before it. No two headers are equal, so only the first frame can be a recording. Therefore a stream begins
// with a handshake, which needs no clock and no memory of earlier streams:
//
//	dialer ── 1 challenge ─► listener
//	       ◄─ 2 challenge ──
//	       ── 3 request ───►
//	       ◄─ 4 answer ─────
//
// A ping needs no handshake, because its ack changes nothing.

// maxFirstFrame is enough for a ping with two names, even if compression makes it longer.
const maxFirstFrame = 4*swim.MaxNameLen + 1024

var challengeMessage = []byte{byte(wire.TypeChallenge)}

// connect opens a stream for a request of that type. The caller must close the reader and its stream.
func (m *Memberlist) connect(ctx context.Context, to swim.Endpoint, sealing swim.Sealing, request wire.Type, timeout time.Duration) (*frameReader, error) {
	conn, err := m.dial(ctx, to, request, timeout)
	if err != nil {
		return nil, err
	}
	r := &frameReader{m: m, conn: conn, own: true}
	if sealing != swim.SealNew {
		return r, nil
	}
	r.chain = new(chain)
	if request != wire.TypePushPull { // any member may answer a push/pull, and programs give Join names such as "*"
		r.chain.to = to.Name
	}
	if request == wire.TypePing {
		return r, nil
	}
	if err = r.shakeHands(ctx, timeout); err == nil {
		return r, nil
	}
	r.close()
	conn.Close()
	if errors.Is(err, ErrSealPolicy) && m.config.sealPolicy() != SealRequired {
		return m.connect(ctx, to, swim.SealOld, request, timeout) // v0.7.0 has taken the member's place
	}
	return nil, err
}

// shakeHands is the dialer's side of the handshake.
func (r *frameReader) shakeHands(ctx context.Context, timeout time.Duration) error {
	defer context.AfterFunc(ctx, func() { r.conn.Close() })()
	kind, err := r.m.request(ctx, r, whole(challengeMessage), timeout)
	if err == nil && kind != wire.TypeChallenge {
		return errNoHandshake
	}
	r.nextFrame()
	return err
}

// readRequest is readType for the listener. In version 2 it shakes hands first.
func (r *frameReader) readRequest() (wire.Type, error) {
	kind, err := r.readType()
	if err != nil || r.chain == nil || kind == wire.TypePing {
		return kind, err
	}
	if kind != wire.TypeChallenge {
		return 0, errNoHandshake
	}
	if err := r.send(whole(challengeMessage)); err != nil {
		return 0, err
	}
	r.nextFrame()
	return r.readType()
}

// chain links the frames of a stream in version 2.
type chain struct {
	to     string      // the name of the other node, or empty
	frames uint8       // sent and received so far
	last   seal.Header // of the last frame
	behind []byte      // the bytes that were read beyond the last frame
	cipher seal.Cipher
}

// next counts a frame and returns its scope.
func (c *chain) next(label []byte, to string) *seal.Scope {
	c.frames++
	return &seal.Scope{Label: label, To: to, Frame: c.frames, Previous: c.last}
}

// sealParts is encodeFrame for version 2.
func (r *frameReader) sealParts(msg streamMessage) ([]byte, error) {
	m, c := r.m, r.chain
	var plain []byte
	if m.compresses(msg) && msg.size > wire.TooShort {
		plain = m.compressStream(make([]byte, 0, msg.size/tableShrinks), msg)
	} else {
		plain = msg.appendTo(make([]byte, 0, msg.size))
	}
	n, key := seal.FrameLen(len(plain)), m.config.Keyring.primary()
	if n > wire.MaxCiphertext {
		return nil, messageTooLarge(n, wire.MaxCiphertext)
	}
	if key == nil {
		return nil, errNoKeys
	}
	c.last = m.beginSeal(&c.cipher, key, c.next(r.label(), c.to))
	frame := append(make([]byte, 0, frameHeaderLen+n), byte(wire.TypeEncrypt))
	frame = append(binary.BigEndian.AppendUint32(frame, uint32(n)), c.last[:]...)
	return c.cipher.SealParts(frame, plain), nil
}

// openParts reads and decrypts a frame of n bytes in version 2. It opens each part as soon as the part has
// arrived. So the node reads one part of a stranger's frame at most, and that takes none of the places for large frames.
func (r *frameReader) openParts(n int) (plain []byte, key *ringKey, err error) {
	if r.chain == nil {
		if r.own {
			return nil, nil, errOtherStream
		}
		if n > maxFirstFrame {
			return nil, nil, errFrameTooLarge
		}
		r.chain = new(chain)
	}
	if n <= seal.Overhead {
		return nil, nil, errFrameEmpty
	}
	header, err := r.take(seal.HeaderLen)
	if err != nil {
		return nil, nil, err
	}
	c := r.chain
	scope := c.next(r.label(), r.m.name)
	c.last = seal.Header(header) // also if the frame is refused, so that the other node can open the error
	if key = keyWithID(r.m.config.Keyring.keys(), c.last.KeyID()); key == nil {
		return nil, nil, unknownKeyError(c.last.KeyID())
	}
	n -= seal.HeaderLen
	for index := uint32(0); n > 0; index++ {
		part, err := r.take(min(n, seal.PartLen+seal.TagLen))
		if err != nil {
			return nil, nil, err
		}
		n -= len(part)
		if cap(plain)-len(plain) < len(part) { // Open would copy all earlier parts for each new one
			plain = slices.Grow(plain, len(part)+min(len(plain), n))
		}
		open := func() (ok bool) {
			scope.Label = r.label()
			c.cipher.Reset(&key.Key, &c.last, scope)
			c.cipher.SetPart(index, n == 0)
			plain, ok = c.cipher.Open(plain, part)
			return ok
		}
		if open() {
			continue
		}
		if c.frames > 1 {
			return nil, nil, errOtherStream
		}
		r.openerLabel = nil // a proxy may have removed the label
		if !open() {
			return nil, nil, errNotForUs
		}
	}
	c.behind = r.buf
	return plain, key, nil
}

var (
	errNoHandshake = fmt.Errorf("%w: the stream does not begin with a handshake", ErrMalformed)
	errOtherStream = fmt.Errorf("%w: the frame was recorded on another stream, or was changed", ErrDecrypt)
)
