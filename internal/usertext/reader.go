package usertext

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// UTF8Reader is like [UTF8], for a file that is too large to keep in memory. It detects the
// encoding from the beginning of the file, and leaves a binary file unchanged. converted reports
// whether text differs from r.
func UTF8Reader(r io.Reader) (text io.Reader, converted bool) {
	in := bufio.NewReader(r)
	head, _ := in.Peek(in.Size()) // a later Read meets the error again
	if _, err := UTF8(head); err == nil && utf16Order(head) != nil {
		in = bufio.NewReader(&utf16Reader{in: in, order: utf16Order(head)})
		converted = true
	}
	if mark, _ := in.Peek(len(byteOrderMark)); string(mark) == byteOrderMark {
		in.Discard(len(mark))
		converted = true
	}
	return in, converted
}

// utf16Reader turns UTF-16 into UTF-8. It drops an odd byte at the end.
type utf16Reader struct {
	in      *bufio.Reader
	order   binary.ByteOrder
	decoded bytes.Buffer
}

func (u *utf16Reader) Read(p []byte) (int, error) {
	for u.decoded.Len() < len(p) {
		units, err := u.in.Peek(4)
		if err != nil && err != io.EOF {
			return 0, err
		} else if len(units) < 2 {
			break
		}
		r := rune(u.order.Uint16(units))
		size := 2
		if len(units) == 4 {
			if pair := utf16.DecodeRune(r, rune(u.order.Uint16(units[2:]))); pair != utf8.RuneError {
				r, size = pair, 4
			}
		}
		u.in.Discard(size)
		u.decoded.WriteRune(r)
	}
	return u.decoded.Read(p)
}
