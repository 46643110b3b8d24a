package memberlist

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/places"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/wire"
)

// A frame is one message on a stream:
//
//	frame     = 0a length[4] sealed(inner) | inner
//	inner     = compressed(message) | message
//	message   = type[1] body
//
// The dialer sends the label header before its frame, the listener sends none. Both
// authenticate encrypted frames with the label. For version 2 of the encryption see seal_v2_stream.go.
//
//	reading:   readLabel → readType (decrypt, decompress) → take, decode
//	writing:   send → encodeFrame (compress, encrypt)

const (
	frameHeaderLen = 1 + 4 // type and length of an encrypted frame

	// maxFrame bounds the bytes of a frame. A frame without encryption does not begin with
	// its length, so it has the limit of decompressed messages.
	maxFrame = wire.MaxDecompressed

	// maxStruct bounds a single struct, such as a node state, that is decoded while the
	// frame arrives. Members send less than 2 KiB.
	maxStruct = 64 << 10

	// maxTried bounds the bytes that are decoded for one struct, because decoding begins
	// again after each read. A struct of 2 KiB that arrives byte by byte needs half of it.
	maxTried = 4 << 20

	// Encrypted frames of more than warnFrame bytes, 60 % of the limit, are logged.
	warnFrame = wire.MaxCiphertext / 10 * 6

	// Compression shrinks a table to about an eighth, because its names and addresses are
	// alike, and to a twelfth if they are in order.
	tableShrinks     = 8
	tableShrinksMost = 12

	// readChunk is the least room in bytes for a read.
	readChunk = 4 << 10
)

// frameReader reads one frame from a stream. It reads only what the caller needs. Its
// memory grows with the bytes that have arrived, not with the length that the frame
// announces.
type frameReader struct {
	m     *Memberlist
	conn  net.Conn
	buf   []byte        // received or decrypted, and not taken yet; never overwritten
	read  int           // bytes received in all
	all   bool          // buf holds the whole rest of the frame, which was encrypted or compressed
	own   bool          // this node opened the stream
	place *places.Place // for a large frame, or nil
	chain *chain        // nil unless the stream is in version 2 of the encryption

	// limit is how many bytes r may receive without a place. Zero means largeFrame.
	limit int

	// openerLabel is the label that the other end sent when it opened the stream. It is nil
	// if frames of the stream are authenticated with this node's label.
	openerLabel []byte
}

// readLabel takes the label header and returns the label, which is empty if there is no
// header. The error is io.EOF if the stream ended before its first byte.
func (r *frameReader) readLabel() (string, error) {
	if err := r.need(1); err != nil {
		return "", err
	}
	if wire.Type(r.buf[0]) != wire.TypeLabel {
		return "", nil
	}
	if err := r.need(wire.LabelHeaderLen); err != nil {
		return "", err
	}
	n := int(r.buf[1])
	if n == 0 {
		return "", malformedError{wire.ErrLabelEmpty}
	}
	header, err := r.take(wire.LabelHeaderLen + n)
	if err != nil {
		return "", err
	}
	return string(header[wire.LabelHeaderLen:]), nil
}

// readType decrypts and decompresses the frame, and returns the type of its message. The
// caller reads the rest with take and decode. The error is io.EOF if the stream ended
// before the first byte of the frame.
func (r *frameReader) readType() (wire.Type, error) {
	if err := r.need(1); err != nil {
		return 0, err
	}
	conf := r.m.config
	encrypted := wire.Type(r.buf[0]) == wire.TypeEncrypt
	switch keys := conf.Keyring.enabled(); {
	case encrypted && !keys:
		return 0, ErrEncryptionNotConfigured
	case encrypted:
		if err := r.decrypt(); err != nil {
			return 0, err
		}
	case keys && conf.GossipVerifyIncoming, r.chain != nil, conf.sealPolicy() == SealRequired:
		return 0, ErrNotEncrypted
	}
	if wire.Type(r.buf[0]) == wire.TypeCompress {
		if err := r.decompress(); err != nil {
			return 0, err
		}
	}
	kind := wire.Type(r.buf[0])
	r.buf = r.buf[1:]
	return kind, nil
}

// nextFrame drops the present frame, so that readType reads the next one. The two sides take turns, so no bytes of
// the next frame are buffered. The exception is the handshake of version 2: see chain.behind.
func (r *frameReader) nextFrame() {
	if r.buf = nil; r.chain != nil {
		r.buf = r.chain.behind
	}
	r.read, r.all = len(r.buf), false
}

// decrypt replaces an encrypted frame in r.buf by its plaintext, which is not empty.
func (r *frameReader) decrypt() error {
	if err := r.need(frameHeaderLen); err != nil {
		return err
	}
	n := binary.BigEndian.Uint32(r.buf[1:])
	if n > wire.MaxCiphertext {
		return fmt.Errorf("%w: encrypted frame of %d bytes, at most %d", ErrMalformed, n, wire.MaxCiphertext)
	}
	if n > warnFrame {
		r.m.log.Write(logs.LargeState, r.conn.RemoteAddr(), n, wire.MaxCiphertext)
	}
	header, err := r.take(frameHeaderLen)
	if err == nil {
		err = r.need(min(int(n), 1))
	}
	var plain []byte
	var key *ringKey
	switch {
	case err != nil:
	case seal.IsVersion2(r.buf):
		plain, key, err = r.openParts(int(n))
	case r.chain != nil || r.m.config.sealPolicy() == SealRequired:
		err = ErrSealPolicy
	default:
		plain, key, err = r.openWhole(header, int(n))
	}
	if !hasType(plain, wire.TypeChallenge) {
		r.m.meter.Report(meter.SizeRemote, int(n))
	}
	if err != nil {
		return err
	}
	key.countOpened(time.Now())
	r.buf, r.all = plain, true
	return nil
}

// openWhole reads and decrypts a frame of n bytes in version 0 or 1.
func (r *frameReader) openWhole(header []byte, n int) ([]byte, *ringKey, error) {
	r.limit = largeSealed
	sealed, err := r.take(n)
	if err != nil {
		return nil, nil, err
	}
	plain, key, err := r.open(header, sealed)
	if err != nil && !errors.Is(err, ErrDecrypt) {
		err = fmt.Errorf("%w: %w", ErrDecrypt, err)
	}
	return plain, key, err
}

// open decrypts what follows the header of a frame. The frame is authenticated with its
// header and a label: the one that the stream carries or, if a proxy has removed that,
// the label of this node.
func (r *frameReader) open(header, sealed []byte) ([]byte, *ringKey, error) {
	ring := r.m.config.Keyring
	if r.openerLabel != nil && !bytes.Equal(r.openerLabel, r.m.label) {
		// ring.open may overwrite its input when it fails, and sealed is needed again below.
		plain, key, err := ring.open(bytes.Clone(sealed), slices.Concat(header, r.openerLabel))
		if err == nil {
			return plain, key, nil
		}
		r.openerLabel = nil
	}
	return ring.open(sealed, slices.Concat(header, r.m.label))
}

// beginsWithFrameHeader reports whether a label begins like an encrypted frame of n sealed bytes.
// With such a label, a recorded frame would be a valid packet.
func beginsWithFrameHeader(label []byte, n int) bool {
	return len(label) >= frameHeaderLen && wire.Type(label[0]) == wire.TypeEncrypt && binary.BigEndian.Uint32(label[1:]) == uint32(n)
}

// decompress replaces a compressed message in r.buf by its content, which is not empty.
func (r *frameReader) decompress() error {
	r.buf = r.buf[1:]
	c, err := r.readCompressed()
	if err != nil {
		return err
	}
	r.m.meter.ReportCompression(meter.DecompressAttempts, algorithmName(c.Algo))
	// Small messages need no place. A short one that turns out to be large is decompressed
	// twice, but only hostile peers send that.
	limit := largeFrame
	var room []byte
	if len(c.Buf) > largeFrame/tableShrinks {
		if err := r.takePlace(); err != nil {
			return err
		}
		room = make([]byte, 0, min(tableShrinksMost*len(c.Buf), wire.MaxDecompressed))
	}
	if r.place != nil {
		limit = wire.MaxDecompressed
	}
	b, err := wire.Decompress(room, c, limit)
	if errors.Is(err, wire.ErrTooLarge) && r.place == nil {
		if err := r.takePlace(); err != nil {
			return err
		}
		b, err = wire.Decompress(nil, c, wire.MaxDecompressed)
	}
	if err != nil {
		r.m.meter.ReportCompression(meter.DecompressErrors, algorithmName(c.Algo))
		return malformedError{err}
	}
	if len(b) == 0 {
		return errFrameEmpty
	}
	r.buf, r.all = b, true
	return nil
}

// readCompressed reads a compressed message. It first finds out the length, if it can,
// and decodes the message when it is complete. Otherwise it would decode the message
// again after each of the thousands of segments in which a large one may arrive.
func (r *frameReader) readCompressed() (*wire.Compressed, error) {
	c := new(wire.Compressed)
	const header = len(canonicalCompressed) + 5
	for !r.all && len(r.buf) < header {
		if err := r.more(); err != nil {
			break // the message is short, or decode will get the same error
		}
	}
	if n, ok := compressedLen(r.buf); ok && !r.all {
		if n > maxFrame {
			return nil, errFrameTooLarge
		}
		if err := r.need(n); err != nil {
			return nil, err
		}
		if _, err := c.Decode(r.buf); err != nil {
			return nil, malformedError{err}
		}
		return c, nil
	}
	return c, r.decode(c.Decode)
}

// canonicalCompressed is how members begin a compressed message: a map of two fields,
// which are Algo, 0 or 1, and Buf.
const canonicalCompressed = "\x82\xa4Algo\x00\xa3Buf"

// compressedLen returns the length of the compressed message that b begins with. It
// returns false if b begins differently from what members send, or is too short to tell.
func compressedLen(b []byte) (int, bool) {
	const at = len(canonicalCompressed)
	const algo = len("\x82\xa4Algo") // index of the algorithm, which may be any
	if len(b) <= at || string(b[:algo]) != canonicalCompressed[:algo] || string(b[algo+1:at]) != canonicalCompressed[algo+1:] {
		return 0, false
	}
	h := b[at:]
	switch {
	case h[0]&0xe0 == 0xa0: // up to 31 bytes
		return at + 1 + int(h[0]&0x1f), true
	case h[0] == 0xda && len(h) >= 3:
		return at + 3 + int(binary.BigEndian.Uint16(h[1:])), true
	case h[0] == 0xdb && len(h) >= 5:
		if n := binary.BigEndian.Uint32(h[1:]); n <= maxFrame {
			return at + 5 + int(n), true
		}
		return maxFrame + 1, true
	}
	return 0, false
}

func (r *frameReader) take(n int) ([]byte, error) {
	if err := r.need(n); err != nil {
		return nil, err
	}
	b := r.buf[:n:n]
	r.buf = r.buf[n:]
	return b, nil
}

// decode reads a struct, after its type byte.
func (r *frameReader) decode(decode func(b []byte) (rest []byte, err error)) error {
	_, err := r.cut(decode)
	return err
}

// cut decodes a struct as decode does, and returns its encoded bytes. If the next struct
// lies right behind these in memory, the caller may extend the slice over both.
func (r *frameReader) cut(decode func(b []byte) (rest []byte, err error)) ([]byte, error) {
	for tried := 0; ; {
		rest, err := decode(r.buf)
		if err == nil {
			taken := r.buf[:len(r.buf)-len(rest)]
			r.buf = rest
			return taken, nil
		}
		if !errors.Is(err, wire.ErrShort) {
			return nil, malformedError{err}
		}
		tried += len(r.buf)
		if (len(r.buf) >= maxStruct || tried > maxTried) && !r.all {
			return nil, errFrameTooLarge
		}
		if err := r.more(); err != nil {
			if err == io.EOF {
				err = errFrameCutOff
			}
			return nil, err
		}
	}
}

func (r *frameReader) need(n int) error {
	for len(r.buf) < n {
		if err := r.more(); err != nil {
			if err == io.EOF && r.read > 0 {
				err = errFrameCutOff
			}
			return err
		}
	}
	return nil
}

// more reads at least one byte. It fails if the frame is complete.
func (r *frameReader) more() error {
	if r.all {
		return errFrameShort
	}
	if r.read >= maxFrame {
		return errFrameTooLarge
	}
	if r.read >= cmp.Or(r.limit, largeFrame) {
		if err := r.takePlace(); err != nil {
			return err
		}
	}
	if cap(r.buf)-len(r.buf) < readChunk {
		grown := make([]byte, len(r.buf), max(2*len(r.buf), readChunk)+readChunk)
		copy(grown, r.buf)
		r.buf = grown
	}
	// If Read returns bytes and an error, the next Read will return the error again.
	n, err := r.conn.Read(r.buf[len(r.buf):cap(r.buf)])
	r.buf = r.buf[:len(r.buf)+n]
	r.read += n
	if r.place != nil {
		r.places().Received(r.place, n)
	}
	if n > 0 {
		return nil
	}
	if err == nil {
		err = io.ErrNoProgress
	}
	return err
}

// places returns the places for large frames on streams like this one.
func (r *frameReader) places() *places.Places {
	if r.own {
		return &r.m.streams.ownLarge
	}
	return &r.m.streams.large
}

// takePlace waits for a place, unless r has one.
func (r *frameReader) takePlace() error {
	if r.place != nil {
		return nil
	}
	r.place = r.places().Take(r.m.ctx, r.conn, sourceOf(r.conn), r.m.config.tcpTimeout())
	switch {
	case r.place != nil:
		return nil
	case r.m.ctx.Err() != nil:
		return context.Cause(r.m.ctx)
	default:
		return errBusy
	}
}

// close gives back the place. The bytes of the frame may still be used.
func (r *frameReader) close() {
	if r.place != nil {
		r.places().Leave(r.place)
		r.place = nil
	}
}

// label returns the label that frames on the stream are authenticated with: the label of
// this node or, with SkipInboundLabelCheck, the label that the opener of the stream uses.
func (r *frameReader) label() []byte {
	if r.openerLabel != nil {
		return r.openerLabel
	}
	return r.m.label
}

// send writes a message to the stream, as one frame.
func (r *frameReader) send(msg streamMessage) (err error) {
	m := r.m
	if msg.size > wire.MaxDecompressed {
		return messageTooLarge(msg.size, wire.MaxDecompressed)
	}
	var frame []byte
	if r.chain != nil {
		frame, err = r.sealParts(msg)
	} else if m.compresses(msg) || m.seals() {
		frame, err = m.encodeFrame(msg, r.label())
	}
	if err != nil {
		return err
	}
	if frame != nil {
		msg = whole(frame)
	}
	m.meter.Report(meter.TCPSent, msg.size)
	for piece := range msg.pieces {
		if _, err := r.conn.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// encodeFrame compresses and encrypts a message, as the Config says. It authenticates an
// encrypted frame with label.
func (m *Memberlist) encodeFrame(msg streamMessage, label []byte) ([]byte, error) {
	conf := m.config
	sealed, version := m.seals(), conf.sealVersion()
	body, room := 0, 0 // where the message begins, and the room for all but the message
	if sealed {
		body, room = frameHeaderLen+sealHeaderSize, frameHeaderLen+sealOverhead(version)
	}
	var frame []byte
	if m.compresses(msg) {
		frame = m.compressStream(make([]byte, body, room+msg.size/tableShrinks), msg)
	} else {
		frame = msg.appendTo(make([]byte, body, room+msg.size))
	}
	if !sealed {
		return frame, nil
	}
	n := len(frame) - body + sealOverhead(version)
	if version == sealPadded {
		n -= (len(frame) - body) % sealBlockSize // sealOverhead counts a whole block of padding
	}
	if n > wire.MaxCiphertext {
		return nil, messageTooLarge(n, wire.MaxCiphertext)
	}
	frame[0] = byte(wire.TypeEncrypt)
	binary.BigEndian.PutUint32(frame[1:], uint32(n))
	header := frame[:frameHeaderLen]
	return conf.Keyring.primary().seal(header, version, frame[body:], slices.Concat(header, label))
}

// compresses reports whether msg is sent compressed. v0.7.0 compresses every message on a stream, even if it gets longer.
func (m *Memberlist) compresses(msg streamMessage) bool {
	return m.config.EnableCompression && !msg.plain
}

var (
	errFrameTooLarge = fmt.Errorf("%w: larger than allowed", ErrMalformed)
	errFrameEmpty    = fmt.Errorf("%w: empty frame", ErrMalformed)
	errFrameShort    = malformedError{wire.ErrShort}       // its message ends early
	errFrameCutOff   = malformedError{io.ErrUnexpectedEOF} // the stream ends early
)

// malformedError says what is wrong with a frame or a label. It matches ErrMalformed.
type malformedError struct{ error }

func (e malformedError) Is(target error) bool { return target == ErrMalformed }

func (e malformedError) Unwrap() error { return e.error }

// streamMessage is a message for a stream, in pieces. In one piece, a large table would
// take more memory than all the rest of an exchange.
type streamMessage struct {
	size   int              // bytes of all pieces together
	pieces iter.Seq[[]byte] // each is valid until the next one; can be repeated
	plain  bool             // it is not worth compressing
	join   bool             // it is the table of a join
}

func whole(msg []byte) streamMessage {
	return streamMessage{size: len(msg), pieces: func(yield func([]byte) bool) { yield(msg) }}
}

func (o streamMessage) appendTo(dst []byte) []byte {
	for piece := range o.pieces {
		dst = append(dst, piece...)
	}
	return dst
}
