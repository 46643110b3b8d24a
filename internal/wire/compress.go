package wire

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
)

// Compression algorithms: the Algo of Compressed.
const (
	AlgoLZW    = 0 // LZW as in GIF: least significant bit first, literals of 8 bits
	AlgoSnappy = 1 // Snappy's block format; only this library and the Grafana fork know it
)

// AppendCompressed compresses the message src with LZW and appends the result to dst as
// a message of TypeCompress. The result may be longer than src.
func AppendCompressed(dst, src []byte) []byte {
	dst, start := beginCompressed(dst, AlgoLZW)
	return endCompressed(appendLZW(dst, src), start)
}

// AppendCompressedPieces is AppendCompressed for a message of size bytes that comes in
// pieces. A piece need not stay valid after the next piece has been requested.
func AppendCompressedPieces(dst []byte, size int, pieces iter.Seq[[]byte]) []byte {
	dst, start := beginCompressed(dst, AlgoLZW)
	e := beginLZW(dst, size)
	done := 0
	for piece := range pieces {
		for part := range slices.Chunk(piece, lzwPart) {
			e.reserve(done, size-done)
			e.write(part)
			done += len(part)
		}
	}
	return endCompressed(e.end(), start)
}

// AppendSnappy is AppendCompressed with Snappy, which is several times faster than LZW
// and compresses less. The receiver must be known to understand Snappy.
func AppendSnappy(dst, src []byte) []byte {
	dst, start := beginCompressed(dst, AlgoSnappy)
	return endCompressed(appendSnappy(dst, src), start)
}

// compressedRoom is the number of bytes reserved for the msgpack length header of the compressed
// data. It is enough for 64 KiB.
const compressedRoom = 3

// beginCompressed appends the header of a Compressed. The caller must append the
// compressed bytes next, at the index returned.
func beginCompressed(dst []byte, algo byte) ([]byte, int) {
	dst = append(dst, byte(TypeCompress), fixMap|2)
	dst = append(dst, "\xa4Algo"...)
	dst = append(dst, algo)
	dst = append(dst, "\xa3Buf"...)
	dst = append(dst, make([]byte, compressedRoom)...)
	return dst, len(dst)
}

// endCompressed writes the length of the compressed bytes in front of them. If the length
// does not take exactly compressedRoom bytes, it moves the compressed bytes.
func endCompressed(dst []byte, start int) []byte {
	n := len(dst) - start
	extra := stringHeaderLen(n) - compressedRoom
	if extra > 0 {
		dst = append(dst, make([]byte, extra)...)
	}
	copy(dst[start+extra:], dst[start:start+n])
	appendStringHeader(dst[:start-compressedRoom], n)
	return dst[:start+extra+n]
}

// TooShort is the length, in bytes, up to which LZW makes no message shorter: an ack, for
// example. The best case is one byte repeated, of which k codes cover 1+2+...+k bytes. So
// 24 bytes take 7 codes, or 9 with the clear and end codes. These fill 11 bytes, and with
// the header of 13 bytes the compressed message has 24 bytes again.
const TooShort = 24

// MayShrink reports whether it is worth trying to compress msg. A ping has little repetition, so it
// shrinks only if it contains long names.
func MayShrink(msg []byte) bool {
	return len(msg) > TooShort && (Type(msg[0]) != TypePing || len(msg) > 128)
}

// DecompressedLen returns how many bytes Decompress needs for m, without decompressing it. The
// result is above MaxDecompressed if m is too large. Decompress may still find m malformed.
func DecompressedLen(m *Compressed) int {
	switch m.Algo {
	case AlgoLZW:
		return measureLZW(m.Buf)
	case AlgoSnappy:
		announced, _ := binary.Uvarint(m.Buf)
		return int(min(announced, snappyMaxGrowth*uint64(len(m.Buf)), MaxDecompressed+1))
	}
	return 0
}

// Decompress appends the decompressed message to dst. The message may be empty; the
// caller must refuse an empty message.
//
// Decompress returns ErrTooLarge when the message would have more than limit bytes, or
// more than MaxDecompressed. It never uses more than twice as much memory as that.
// Other errors wrap ErrMalformed.
func Decompress(dst []byte, m *Compressed, limit int) ([]byte, error) {
	out, err := DecompressPart(dst, m, limit)
	if err != nil {
		return dst, err
	}
	return out, nil
}

// DecompressPart is Decompress for callers that limit the work per sender: with an error
// it also returns the bytes that were decompressed before the error.
func DecompressPart(dst []byte, m *Compressed, limit int) ([]byte, error) {
	if limit < 0 {
		return dst, ErrTooLarge
	}
	limit = min(limit, MaxDecompressed)
	switch m.Algo {
	case AlgoLZW:
		return decompressLZW(dst, m.Buf, limit)
	case AlgoSnappy:
		return decompressSnappy(dst, m.Buf, limit)
	}
	return dst, &MalformedError{Message: "compressed message", Field: "Algo", Reason: fmt.Sprintf("unknown algorithm %d", m.Algo)}
}
