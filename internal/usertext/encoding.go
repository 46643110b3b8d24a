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
	markLittle    = "\xff\xfe" // the mark in UTF-16
	markBig       = "\xfe\xff"
	endOfFile     = "\x1a" // the command copy of Windows appends it
)

// lineEnds also removes the byte order marks of files that were appended to each other.
var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n", byteOrderMark, "")

// Decode returns UTF-8 or UTF-16 as UTF-8, without byte order marks, and with \n for every line end.
// Bytes of other encodings stay as they are, because they do no harm in a comment.
func Decode(data []byte) (string, error) {
	text, err := UTF8(data)
	return lineEnds.Replace(strings.TrimSuffix(text, endOfFile)), err
}

// UTF8 is [Decode] for a file in which \r may be data. It changes only the encoding, and removes only the first mark.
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

// utf16Order returns nil unless data is in UTF-16. Without a mark, the zeros tell: settings are mostly ASCII,
// and each such character has one zero byte, always on the same side.
func utf16Order(data []byte) binary.ByteOrder {
	var zeros [2]int
	for i, b := range data {
		if b == 0 {
			zeros[i%2]++
		}
	}
	half := len(data) / 4 // of the characters
	switch {
	case bytes.HasPrefix(data, []byte(markLittle)):
		return binary.LittleEndian
	case bytes.HasPrefix(data, []byte(markBig)):
		return binary.BigEndian
	case bytes.IndexByte(data[:min(len(data), 8)], 0) < 0: // UTF-16 may have been appended to UTF-8
	case zeros[0] > half && zeros[1] > half: // UTF-32, or what a loss of power has left
	case zeros[1] > half:
		return binary.LittleEndian
	case zeros[0] > half:
		return binary.BigEndian
	}
	return nil
}

// isRandom reports whether data looks like the output of /dev/urandom, which may begin with a mark by chance.
func isRandom(data []byte) bool {
	zeros := bytes.Count(data, []byte{0})
	tinyUTF16 := len(data) == 2 && utf16Order(data) != nil // such as an empty file with its mark
	if zeros > len(data)/4 || tinyUTF16 {
		return false
	}
	data = bytes.TrimSuffix(data, []byte(endOfFile))
	if _, rest, _ := bytes.Cut(data, []byte("\n")); bytes.HasPrefix(data, []byte("# ")) && len(rest) > 0 {
		data = rest // a comment may be in any encoding
	}
	return !utf8.Valid(data) || bytes.ContainsFunc(data, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) })
}
