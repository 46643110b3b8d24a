package option

import (
	"regexp"
	"strings"
	"unicode"
)

// paddedKey matches a key as keygen prints it.
var paddedKey = regexp.MustCompile(`[A-Za-z0-9+/]{22,}=+\B`)

const (
	shortestKey = 22 // characters of a key in base64, without its padding
	tokenLength = 26 // characters of a token that an agent makes; a key in hexadecimal has more
)

// WithoutSecrets hides the keys and tokens in an error that must quote what was typed, such as the
// name of a missing file. It takes a long word of only ASCII letters and digits for a secret, unless
// the word is in lower case and not hexadecimal. A path with a dot or a slash stays readable too.
func WithoutSecrets(text string) string {
	text = WithoutPaddedKeys(text)
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \n\"'=:;,()", r) }
	isInNoSecret := func(r rune) bool { return r > unicode.MaxASCII || (!unicode.IsLetter(r) && !unicode.IsDigit(r)) }
	for _, word := range strings.FieldsFunc(text, isSeparator) {
		word = strings.TrimLeft(word, "-")
		isName := word == strings.ToLower(word) && strings.ContainsAny(word, "ghijklmnopqrstuvwxyz")
		if len(word) >= tokenLength && !isName && !strings.ContainsFunc(word, isInNoSecret) {
			text = strings.ReplaceAll(text, word, "(hidden)")
		}
	}
	return text
}

// WithoutPaddedKeys hides only keys as keygen prints them. It is for a text with members' names,
// which may be container IDs, and then look like keys in hexadecimal.
func WithoutPaddedKeys(text string) string { return paddedKey.ReplaceAllString(text, "(hidden)") }
