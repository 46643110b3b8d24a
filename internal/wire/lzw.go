package wire

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
	"sync"
)

// This is LZW as in GIF, least significant bit first. It writes and reads the same bytes as Go's
// compress/lzw, which other members use. compress/lzw itself is too slow here: it reads and writes
// single bytes through interfaces and clears a large table for each message. BenchmarkLZW compares
// the two.
//
// A code has up to 12 bits and represents a byte or a phrase. A phrase is a byte or an earlier
// phrase, plus the byte that followed it in the message.
const (
	lzwClear    = 256 // forget all phrases; the next code has lzwMinWidth bits
	lzwEnd      = 257
	lzwFirst    = 258 // the first phrase
	lzwMinWidth = 9
	lzwMaxWidth = 12
	lzwMaxCode  = 1<<lzwMaxWidth - 1
)

// lzwTable is a hash table with open addressing that finds the code of a phrase. A slot
// holds the code of the phrase without its last byte (12 bits), the last byte (8) and the
// code of the phrase (12). A free slot is zero. At most a quarter of the slots are used.
type lzwTable [4 * (lzwMaxCode + 1)]uint32

var lzwTables = sync.Pool{New: func() any { return new(lzwTable) }}

type lzwEncoder struct {
	w     lzwWriter
	table *lzwTable
	mask  uint32 // the encoder uses table[:mask+1]
	last  uint32 // code of the newest phrase
	code  uint32 // code for the bytes that have been read but not written yet
	begun bool   // code is valid
}

// appendLZW appends src, compressed, to dst.
func appendLZW(dst, src []byte) []byte {
	e := beginLZW(dst, len(src))
	e.write(src)
	return e.end()
}

// beginLZW returns an encoder for size bytes that appends to dst.
func beginLZW(dst []byte, size int) lzwEncoder {
	table := lzwTables.Get().(*lzwTable)
	// A short message needs only a part of the table, so only this part is cleared.
	width := bits.Len(uint(min(4*size, len(table)-1)))
	clear(table[:1<<width])
	e := lzwEncoder{w: lzwWriter{out: dst, width: lzwMinWidth}, table: table, mask: 1<<width - 1, last: lzwEnd}
	e.w.put(lzwClear)
	return e
}

// lzwPart is how many bytes are compressed between two calls of reserve.
const lzwPart = 4 << 10

// reserve makes room in the output for the next part. If the output must grow, it grows once for
// all remaining input, estimated from the compression ratio so far. Growing with append would
// allocate five times as much.
func (e *lzwEncoder) reserve(done, left int) {
	out := e.w.out
	worst := min(left, lzwPart) * lzwMaxWidth / 8
	if done == 0 || cap(out)-len(out) >= worst {
		return
	}
	likely := int(int64(left) * int64(len(out)) / int64(done))
	room := max(likely+likely/16, len(out)/4) + worst
	e.w.out = append(make([]byte, 0, len(out)+room), out...)
}

func (e *lzwEncoder) write(src []byte) {
	if len(src) > 0 && !e.begun {
		e.begun = true
		e.code = uint32(src[0])
		src = src[1:]
	}
	table := e.table
	mask := e.mask
	code := e.code
bytes:
	for _, c := range src {
		phrase := code<<8 | uint32(c)
		// The hash does not multiply code, because code depends on the previous iteration and the
		// CPU would have to wait for the product.
		at := (code<<2 ^ uint32(c)*0x9e5) & mask
		slot := table[at]
		for ; slot != 0; slot = table[at] {
			if slot>>lzwMaxWidth == phrase {
				code = slot & lzwMaxCode
				continue bytes
			}
			at = (at + 1) & mask
		}
		e.w.put(code)
		e.last = e.w.count(e.last)
		if e.last == lzwEnd {
			clear(table[:mask+1])
		} else {
			table[at] = phrase<<lzwMaxWidth | e.last
		}
		code = uint32(c)
	}
	e.code = code
}

// end writes the last codes and returns the dst of beginLZW with all codes appended.
func (e *lzwEncoder) end() []byte {
	if e.begun {
		e.w.put(e.code)
		e.w.count(e.last)
	}
	e.w.put(lzwEnd)
	lzwTables.Put(e.table)
	return e.w.end()
}

// lzwWriter packs codes into bytes.
type lzwWriter struct {
	out   []byte
	bits  uint64 // not yet in out
	n     int    // number of these bits
	width int    // bits of the next code
}

func (w *lzwWriter) put(code uint32) {
	w.bits |= uint64(code) << w.n
	w.n += w.width
	if w.n >= 32 {
		w.out = binary.LittleEndian.AppendUint32(w.out, uint32(w.bits))
		w.bits >>= 32
		w.n -= 32
	}
}

// count allocates the code after last for a new phrase, and widens the codes if needed. When the
// codes are used up, it writes a clear code instead and returns lzwEnd.
func (w *lzwWriter) count(last uint32) uint32 {
	last++
	if last == 1<<w.width {
		w.width++
	}
	if last == lzwMaxCode {
		w.put(lzwClear)
		w.width, last = lzwMinWidth, lzwEnd
	}
	return last
}

// end writes the remaining bits and fills up the last byte with zeros.
func (w *lzwWriter) end() []byte {
	for ; w.n > 0; w.n -= 8 {
		w.out = append(w.out, byte(w.bits))
		w.bits >>= 8
	}
	return w.out
}

// lzwStarts holds, for each code since the last clear code, the offset in the output where its
// bytes begin. The decoder needs no other table: phrase lzwFirst+i begins where code i began and
// ends with the first byte of code i+1.
type lzwStarts [lzwMaxCode - lzwEnd + 1]uint32

var lzwStartsPool = sync.Pool{New: func() any { return new(lzwStarts) }}

// lzwShort is the length up to which the decoder copies a phrase with one fixed-size move.
const lzwShort = 16

// decompressLZW decompresses src and appends at most limit bytes to dst. It may overwrite the rest
// of dst's capacity.
func decompressLZW(dst, src []byte, limit int) ([]byte, error) {
	starts := lzwStartsPool.Get().(*lzwStarts)
	defer lzwStartsPool.Put(starts)
	out := dst
	limit += len(dst)
	var (
		acc   uint32 // the next bits of src
		have  int    // number of bits in acc
		width = lzwMinWidth
		n     = 0 // codes since the last clear code, but at most len(starts)
	)
	for {
		for ; have < width; have += 8 {
			if len(src) == 0 {
				return out, fmt.Errorf("decompress: %w: %w", ErrMalformed, io.ErrUnexpectedEOF)
			}
			acc |= uint32(src[0]) << have
			src = src[1:]
		}
		code := int(acc & (1<<width - 1))
		acc >>= width
		have -= width

		if n < len(starts) {
			starts[n] = uint32(len(out))
		}
		switch {
		case code < lzwClear:
			if len(out) == limit {
				return out, ErrTooLarge
			}
			if len(out) == cap(out) {
				out = growLZW(out, len(dst), len(src), 1, limit)
			}
			out = append(out, byte(code))
		case code == lzwClear:
			width, n = lzwMinWidth, 0
			continue
		case code == lzwEnd:
			return out, nil
		case code-lzwEnd > n:
			return out, fmt.Errorf("decompress: %w: no such code: %d", ErrMalformed, code)
		default:
			from := int(starts[code-lzwFirst])
			end := int(starts[code-lzwEnd]) + 1
			if end-from > limit-len(out) {
				return out, ErrTooLarge
			}
			if end-from > cap(out)-len(out) {
				out = growLZW(out, len(dst), len(src), end-from, limit)
			}
			at := len(out)
			out = out[:at+end-from]
			// Most phrases are short, and a move of fixed size is faster than a call or a loop.
			if end-from <= lzwShort && cap(out)-at >= lzwShort {
				*(*[lzwShort]byte)(out[at : at+lzwShort]) = [lzwShort]byte(out[from : from+lzwShort])
			} else {
				copy(out[at:], out[from:end])
			}
			// Copy the last byte again: for the newest phrase it is the first byte that was just
			// written.
			out[len(out)-1] = out[end-1]
		}
		if n < len(starts) {
			n++
		}
		if lzwEnd+n == 1<<width && width < lzwMaxWidth {
			width++
		}
	}
}

// measureLZW returns how many bytes decompressLZW yields before the end of src or its first
// error. It stops counting above MaxDecompressed.
func measureLZW(src []byte) (size int) {
	starts := lzwStartsPool.Get().(*lzwStarts)
	defer lzwStartsPool.Put(starts)
	var acc uint32 // the variables are those of decompressLZW
	have := 0
	width := lzwMinWidth
	n := 0
	for size <= MaxDecompressed {
		for ; have < width; have += 8 {
			if len(src) == 0 {
				return size
			}
			acc |= uint32(src[0]) << have
			src = src[1:]
		}
		code := int(acc & (1<<width - 1))
		acc >>= width
		have -= width

		if n < len(starts) {
			starts[n] = uint32(size)
		}
		switch {
		case code < lzwClear:
			size++
		case code == lzwClear:
			width, n = lzwMinWidth, 0
			continue
		case code == lzwEnd, code-lzwEnd > n:
			return size
		default:
			size += int(starts[code-lzwEnd]-starts[code-lzwFirst]) + 1
		}
		n = min(n+1, len(starts))
		if lzwEnd+n == 1<<width && width < lzwMaxWidth {
			width++
		}
	}
	return size
}

// growLZW returns a copy of out with room for more bytes, and for the bytes that are
// likely to follow, but not beyond limit. The decompressed bytes begin at start; left is
// the number of compressed bytes not yet read.
func growLZW(out []byte, start, left, more, limit int) []byte {
	const minGrowth = 512
	more = max(more, min(max(minGrowth, 4*left, len(out)-start), limit-len(out)))
	grown := make([]byte, len(out), len(out)+more)
	copy(grown, out)
	return grown
}
