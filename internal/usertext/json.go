package usertext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"unicode/utf8"
)

// Limits of a JSON text.
const (
	MaxDepth  = 16     // nesting of lists and objects
	MaxValues = 10_000 // values of all kinds together
)

// JSON parses text, which may have comments and trailing commas. The types are those of
// json.Unmarshal, but a number is a json.Number, which keeps its digits. A key with two different
// values is an error. Errors begin with the line number.
func JSON(text string) (any, error) {
	data := plainJSON(text)
	fail := func(offset int64, err error) (any, error) {
		return nil, fmt.Errorf("line %d: %w", 1+bytes.Count(data[:offset], []byte("\n")), err)
	}
	for i, r := range string(data) {
		if r == utf8.RuneError && !bytes.HasPrefix(data[i:], []byte("\ufffd")) {
			return fail(int64(i), errors.New("a character is not in UTF-8; save the file as UTF-8"))
		}
	}
	d := decoder{Decoder: json.NewDecoder(bytes.NewReader(data))}
	d.UseNumber()
	value, err := d.value(0)
	// Check the syntax with Unmarshal too, because only it reports the offset of a wrong character,
	// and notices text after the value.
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(data, new(json.RawMessage))); ok && !d.refused {
		at := wrongCharacter(data, syntax)
		return fail(at, explain(syntax, data[at:]))
	} else if err != nil {
		return fail(d.InputOffset(), err)
	}
	return value, nil
}

// wrongCharacter returns the offset of the first wrong character in data. err.Offset points after
// the whole character or escape sequence, which may end on a later line.
func wrongCharacter(data []byte, err *json.SyntaxError) int64 {
	end := err.Offset
	if endsEarly(data) {
		end = int64(len(data)) // err.Offset points before a number that is cut off
	}
	at := max(end-1, 0)
	for at > 0 && (!utf8.RuneStart(data[at]) || !beginsValue(data[:at])) {
		at--
	}
	return at
}

// endsEarly reports whether data ends before its first value does.
func endsEarly(data []byte) bool {
	err := json.NewDecoder(bytes.NewReader(data)).Decode(new(json.RawMessage))
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// beginsValue reports whether the first value in data has no syntax error so far. It may be
// incomplete.
func beginsValue(data []byte) bool {
	err := json.NewDecoder(bytes.NewReader(data)).Decode(new(json.RawMessage))
	_, wrong := errors.AsType[*json.SyntaxError](err)
	return !wrong
}

// explain adds the likely cause to a syntax error. rest begins with the wrong character.
// Package json tells the kinds of syntax errors apart only in their text.
func explain(err error, rest []byte) error {
	r, _ := utf8.DecodeRune(rest)
	switch message := err.Error(); {
	case strings.Contains(message, "unexpected end"):
		return fmt.Errorf("%w: the text is empty, or a bracket or a quote is not closed", err)
	case strings.Contains(message, "escape"):
		return fmt.Errorf(`%w; write each \ of a path as \\`, err)
	case r == '\n':
		return fmt.Errorf("%w; a quote is not closed", err)
	case r != '"' && closing[r] != 0:
		return fmt.Errorf(`invalid character %c; JSON needs straight double quotes: "`, r)
	case strings.Contains(message, "looking for beginning"), strings.Contains(message, "in literal"):
		return fmt.Errorf(`invalid character %q; the text must be JSON, with "double quotes" around keys and words`, r)
	case strings.Contains(message, "after top-level"):
		return fmt.Errorf("%w; one pair of brackets must enclose all", err)
	case r == '"':
		return fmt.Errorf("%w; a comma or a colon is missing before it", err)
	}
	return err
}

// plainJSON returns text with comments, trailing commas and unusual white space replaced by spaces.
// Line numbers do not change.
func plainJSON(text string) []byte {
	data := make([]byte, 0, len(text))
	last, beforeLast := -1, -1 // offsets in data of the last two pieces that are not blank
	for text != "" {
		piece, blank := nextPiece(text)
		text = text[len(piece):]
		if blank {
			data = append(append(data, ' '), strings.Repeat("\n", strings.Count(piece, "\n"))...)
			continue
		}
		closes := piece == "]" || piece == "}"
		commaAfterValue := beforeLast >= 0 && data[last] == ',' && !strings.ContainsRune("[{", rune(data[beforeLast]))
		if closes && commaAfterValue {
			data[last] = ' '
		}
		beforeLast = last
		last = len(data)
		data = append(data, piece...)
	}
	return bytes.TrimRight(data, " \n")
}

// nextPiece returns the first piece of text: a string, a comment or a single character. blank is
// true for comments and white space.
func nextPiece(text string) (piece string, blank bool) {
	switch {
	case text[0] == '#', strings.HasPrefix(text, "//"):
		piece, _, _ = strings.Cut(text, "\n")
		return piece, true
	case strings.HasPrefix(text, "/*"):
		if end := strings.Index(text[2:], "*/"); end >= 0 {
			return text[:end+4], true
		}
		return text, false
	case text[0] == '"':
		for i := 1; i < len(text); i++ {
			if text[i] == '\\' {
				i++
			} else if text[i] == '"' {
				return text[:i+1], false
			}
		}
		return text, false
	}
	r, size := utf8.DecodeRuneInString(text)
	return text[:size], isBlank(r)
}

// decoder builds a value from tokens, within the limits.
type decoder struct {
	*json.Decoder
	values  int
	refused bool // the error came from refuse, not from the syntax
}

func (d *decoder) refuse(format string, args ...any) (any, error) {
	d.refused = true
	return nil, fmt.Errorf(format, args...)
}

func (d *decoder) value(depth int) (any, error) {
	token, err := d.Token()
	d.values++
	switch opens := token == json.Delim('[') || token == json.Delim('{'); {
	case d.values > MaxValues:
		return d.refuse("more than %d values", MaxValues)
	case err != nil || !opens:
		return token, err
	case depth == MaxDepth:
		return d.refuse("more than %d levels of lists and objects", MaxDepth)
	case token == json.Delim('['):
		return d.list(depth + 1)
	}
	return d.object(depth + 1)
}

func (d *decoder) list(depth int) (any, error) {
	list := []any{}
	for d.More() {
		item, err := d.value(depth)
		if err != nil {
			return nil, err
		}
		list = append(list, item)
	}
	_, err := d.Token()
	return list, err
}

func (d *decoder) object(depth int) (any, error) {
	object := map[string]any{}
	for d.More() {
		token, err := d.Token()
		if err != nil {
			return nil, err
		}
		key, _ := token.(string)
		value, err := d.value(depth)
		if err != nil {
			return nil, err
		}
		if earlier, ok := object[key]; ok && !reflect.DeepEqual(earlier, value) {
			return d.refuse("the key %.40q is given twice", key)
		}
		object[key] = value
	}
	_, err := d.Token()
	return object, err
}
