package usertext

import (
	"strings"
	"unicode/utf8"
)

// Item is an entry of a list.
type Item struct {
	Text string
	Line int    // line number, counted from 1
	Tail string // the rest of the line, starting with the item and its quotes
}

// List returns the texts of [Items].
func List(text string) (list []string) {
	for _, item := range Items(text) {
		list = append(list, item.Text)
	}
	return list
}

// Items splits a list at line ends, spaces, commas and semicolons, except within a quoted item. A
// comment begins with # at the start of a word, with // and a space, or with a semicolon at the
// start of a line. The brackets of a JSON list and the dashes of a YAML list are skipped.
func Items(text string) (items []Item) {
	for i, line := range strings.Split(lineEnds.Replace(text), "\n") {
		line = strings.TrimPrefix(Trim(line), "- ")
		if line == "---" || strings.HasPrefix(line, ";") {
			continue
		}
		if rest, ok := strings.CutPrefix(line, "["); ok && !beginsWithAddress(line) {
			line = rest
		}
		for {
			line = strings.TrimLeftFunc(line, isSeparator)
			word, rest := cutItem(line)
			if line == "" || line[0] == '#' || word == "//" { // a key in base64 may begin with //
				break
			} else if word != "" {
				items = append(items, Item{word, i + 1, line})
			}
			line = rest
		}
	}
	return items
}

func isSeparator(r rune) bool { return isBlank(r) || r == ',' || r == ';' }

// cutItem returns the item with which line begins. The item is empty for "" and for the bracket
// that ends a list.
func cutItem(line string) (item, rest string) {
	if inner, rest, ok := cutQuoted(line); ok {
		next, _ := utf8.DecodeRuneInString(rest)
		isLast := rest == "" || next == ']' || next == '#'
		if isLast || isSeparator(next) {
			return Trim(inner), rest
		}
	}
	if end := strings.IndexFunc(line, isSeparator); end >= 0 {
		line, rest = line[:end], line[end:]
	}
	if strings.Count(line, "]") > strings.Count(line, "[") {
		line = strings.TrimSuffix(line, "]")
	}
	return line, rest
}

// beginsWithAddress reports whether the bracket at the start of line belongs to an address such as
// [::1] or [10.0.0.1]:7946.
func beginsWithAddress(line string) bool {
	inner, rest, _ := strings.Cut(line[1:], "]")
	return (strings.Count(inner, ":") >= 2 || strings.HasPrefix(rest, ":")) && !strings.ContainsAny(inner, `["',; `)
}

// CutComments removes every # and the rest of its line, also within a word. It is for lists whose
// items never have a #.
func CutComments(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i], _, _ = strings.Cut(lines[i], "#")
	}
	return strings.Join(lines, "\n")
}
