package seeds

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"

	"github.com/swimguard/memberlist/internal/keyfile"
	"github.com/swimguard/memberlist/internal/resolve"
)

// File returns the addresses in a text file, in UTF-8 or in UTF-16 with a byte order mark. Line ends, spaces and
// commas separate them, and # begins a comment. If a word is no address, the error names the first such word and its
// line, and the other addresses are returned.
func File(path string) Source {
	return func(context.Context) (found []string, err error) {
		data, err := keyfile.ReadText(path)
		if err != nil {
			return nil, err
		}
		text := decode(data)
		if strings.ContainsRune(text, 0) {
			return nil, fmt.Errorf("%s is no text, or is in UTF-32, or in UTF-16 without a byte order mark; save it as UTF-8", path)
		}
		for i, line := range strings.Split(lineEnds.Replace(text), "\n") {
			line, _, _ = strings.Cut(line, "#")
			for _, word := range words(line) {
				if wrong := check(word); wrong != nil {
					err = cmp.Or(err, fmt.Errorf("%s, line %d: %.80q is no address: %w", path, i+1, word, wrong))
				} else {
					found = append(found, word)
				}
			}
		}
		return atLeastOne("file:"+path, found, err)
	}
}

// lineEnds also removes the byte order marks of files that were appended to each other.
var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\ufeff", "")

// decode returns the text of a file in UTF-8.
func decode(data []byte) string {
	var order binary.ByteOrder = binary.LittleEndian
	if bytes.HasPrefix(data, []byte("\xfe\xff")) {
		order = binary.BigEndian
	} else if !bytes.HasPrefix(data, []byte("\xff\xfe")) {
		return string(data)
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	return string(utf16.Decode(units))
}

// words splits a line at spaces and commas. A comma may also be part of the name before the slash of an address.
func words(line string) (all []string) {
	for word := range strings.FieldsSeq(line) {
		if check(word) == nil {
			all = append(all, word)
		} else {
			all = append(all, strings.FieldsFunc(word, func(r rune) bool { return r == ',' })...)
		}
	}
	return all
}

// check returns why word is no address.
func check(word string) error {
	for _, r := range word[strings.IndexByte(word, '/')+1:] {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(".-_:[]%/", r) {
			return fmt.Errorf("%q cannot be part of host[:port]", r)
		}
	}
	_, err := resolve.IPAddress(word, 0)
	return err
}
