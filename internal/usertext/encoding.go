package usertext

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	byteOrderMark = "\ufeff"
	markLittle    = "\xff\xfe" // the byte order mark in UTF-16, little-endian
	markBig       = "\xfe\xff"
	endOfFile     = "\x1a" // Ctrl-Z, which the Windows command copy appends
)

// lineEnds converts all line ends to \n. It also removes byte order marks, which concatenated files
// have in the middle.
var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n", byteOrderMark, "")

// Decode converts UTF-8 or UTF-16 to UTF-8, without byte order marks, and with \n for every line
// end. Bytes of other encodings stay as they are, because they do no harm in a comment.
func Decode(data []byte) (string, error) {
	text, err := UTF8(data)
	return lineEnds.Replace(strings.TrimSuffix(text, endOfFile)), err
}

// UTF8 is like [Decode], for a file in which \r may be data. It only converts the encoding and
// removes a leading byte order mark.
func UTF8(data []byte) (string, error) {
	text := string(data)
	if order := utf16Order(data); order != nil {
		if len(data)%2 != 0 {
			return "", errors.New("the file begins in UTF-16, but is cut off or goes on in another encoding; save it as UTF-8")
		}
		units := make([]uint16, len(data)/2)
		for i := range units {
			units[i] = order.Uint16(data[2*i:])
		}
		text = string(utf16.Decode(units))
	}
	if strings.ContainsRune(text, 0) {
		return "", errors.New("the file is no text, or is in UTF-32, or only partly in UTF-16; save it as UTF-8")
	}
	return strings.TrimPrefix(text, byteOrderMark), nil
}

// utf16Order returns the byte order of data, or nil if data is not UTF-16. Without a byte order
// mark it looks at the zero bytes: settings are mostly ASCII, and in UTF-16 each ASCII character
// has one zero byte, always on the same side.
func utf16Order(data []byte) binary.ByteOrder {
	var zeros [2]int
	for i, b := range data {
		if b == 0 {
			zeros[i%2]++
		}
	}
	half := len(data) / 4 // half of the number of UTF-16 characters
	switch {
	case bytes.HasPrefix(data, []byte(markLittle)):
		return binary.LittleEndian
	case bytes.HasPrefix(data, []byte(markBig)):
		return binary.BigEndian
	case bytes.IndexByte(data[:min(len(data), 8)], 0) < 0: // UTF-16 may have been appended to UTF-8
	case zeros[0] > half && zeros[1] > half: // UTF-32, or zeros left by a power cut
	case zeros[1] > half:
		return binary.LittleEndian
	case zeros[0] > half:
		return binary.BigEndian
	}
	return nil
}

// isRandom reports whether data looks like random bytes instead of text. Random bytes may begin
// with a byte order mark by chance.
func isRandom(data []byte) bool {
	zeros := bytes.Count(data, []byte{0})
	tinyUTF16 := len(data) == 2 && utf16Order(data) != nil // such as a byte order mark alone
	if zeros > len(data)/4 || tinyUTF16 {
		return false
	}
	data = bytes.TrimSuffix(data, []byte(endOfFile))
	if _, rest, _ := bytes.Cut(data, []byte("\n")); bytes.HasPrefix(data, []byte("# ")) && len(rest) > 0 {
		data = rest // a comment may be in any encoding
	}
	return !utf8.Valid(data) || bytes.ContainsFunc(data, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) })
}
