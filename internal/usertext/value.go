package usertext

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// closing maps each opening quote to its closing quote. Word processors write the curly ones.
var closing = map[rune]rune{'"': '"', '\'': '\'', '“': '”', '‘': '’'}

// isBlank reports whether r is white space, or an invisible character that comes along with copied
// text.
func isBlank(r rune) bool {
	return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b'
}

// Trim removes white space and byte order marks around text. That includes the UTF-16 mark, which
// survives $(cat FILE) because the shell drops only the zero bytes.
func Trim(text string) string {
	return strings.TrimFunc(strings.TrimPrefix(strings.TrimPrefix(text, markLittle), markBig), isBlank)
}

// Value is [Trim], and also removes one pair of quotes around the whole text. What is between the
// quotes stays as it is.
func Value(text string) string {
	text = Trim(text)
	if inner, rest, ok := cutQuoted(text); ok && rest == "" {
		return inner
	}
	return text
}

// cutQuoted splits text that begins with a quote into the part between the quotes and the part
// after them.
func cutQuoted(text string) (inner, rest string, ok bool) {
	first, size := utf8.DecodeRuneInString(text)
	if last, isQuote := closing[first]; isQuote {
		return strings.Cut(text[size:], string(last))
	}
	return "", "", false
}

// Lines returns the non-blank lines of text, each trimmed by [Trim].
func Lines(text string) (lines []string) {
	for line := range strings.SplitSeq(lineEnds.Replace(text), "\n") {
		line = Trim(line)
		if line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// Secret returns the [Value] of the only line of text that is not a comment. If there are several
// such lines, the whole text is the secret.
func Secret(text string) string {
	all := Lines(text)
	var lines []string
	for _, line := range all {
		isOnlyWord := len(all) == 1 && !strings.Contains(line, " ")
		if !strings.HasPrefix(line, "#") || isOnlyWord { // a password may begin with #
			lines = append(lines, line)
		}
	}
	if len(lines) > 1 {
		return strings.TrimSpace(text)
	}
	return Value(strings.Join(lines, ""))
}
