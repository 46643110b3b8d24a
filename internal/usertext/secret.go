package usertext

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

// hidden replaces a secret in a text.
const hidden = "(hidden)"

var (
	// privateKey matches PEM, and the beginnings in base64 of PEM and of an Ed25519 key in PKCS #8.
	privateKey = regexp.MustCompile(`-----BEGIN |^LS0tLS1CRUdJTi|^MC4CAQAwBQYDK2Vw`)

	// token matches a word with a long run of base32, as in the token of an agent, or of
	// hexadecimal digits.
	token = regexp.MustCompile(`^[A-Za-z0-9]*([A-Z0-9]{26}|[a-f0-9]{26})[A-Za-z0-9]*$`)

	longBase64 = regexp.MustCompile(`^([A-Za-z0-9+/]{22,}=+|[A-Za-z0-9+/]{26,})$`)

	// namePart matches capitals, or words in lower case or camel case, each with digits. The
	// words may end with an abbreviation, as in seedEU01.
	namePart = regexp.MustCompile(`^([A-Z0-9]+|([a-z0-9]|[A-Z][a-z][a-z])+([A-Z]{1,2}[0-9]*)?)$`)

	// wordOfText matches a possible secret. It includes dots and backslashes, so that a file name
	// or a host name is judged as a whole.
	wordOfText = regexp.MustCompile(`[\w+/.\\-]*[\w+/\\-]=*`)
)

// LooksLikeSecret reports whether text is probably a key, a token or a private key, and not a name
// or a path. It is the only rule for that. It cannot recognise a passphrase, and takes about one in
// 2,000 keys of 16 bytes for a name if their padding is missing.
func LooksLikeSecret(text string) bool {
	text = Value(text)
	isToken := token.MatchString(text) && strings.Trim(text, "abcdef") != "" // or it is a word
	if isToken || privateKey.MatchString(text) {
		return true
	}
	_, err := ParseKey(text)
	isKey := err == nil
	if isKey && strings.HasSuffix(text, "==") {
		return true // a key of 16 bytes is too short for isName to be reliable
	}
	// Many names and paths are valid base64 too.
	return (isKey || longBase64.MatchString(text)) && !isName(text) && !beginsWithFolder(text)
}

// isName reports whether text consists of words, as web-EU-1 and EnableCompression do.
func isName(text string) bool {
	parts := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("/_-=", r) })
	return !slices.ContainsFunc(parts, func(part string) bool { return !namePart.MatchString(part) })
}

// beginsWithFolder reports whether the first folder of path exists. Hardly any key begins with
// "/var/" or "data/".
func beginsWithFolder(path string) bool {
	rest := strings.TrimPrefix(path, "/")
	folder, _, hasFolder := strings.Cut(rest, "/")
	if !hasFolder || folder == "" {
		return false
	}
	info, err := os.Stat(strings.TrimSuffix(path, rest) + folder)
	return err == nil && info.IsDir()
}

// HideSecrets hides each word of text for which [LooksLikeSecret] is true. It is for an error that
// must quote what was typed, such as the name of a missing file.
func HideSecrets(text string) string { return hideWords(text, LooksLikeSecret) }

// HideSecretsButIDs is like [HideSecrets], but keeps words in hexadecimal or base32. It is for a
// text with the names of members, which may be the IDs of containers.
func HideSecretsButIDs(text string) string {
	return hideWords(text, func(word string) bool { return LooksLikeSecret(word) && !token.MatchString(word) })
}

func hideWords(text string, isSecret func(string) bool) string {
	return wordOfText.ReplaceAllStringFunc(text, func(word string) string {
		// A secret may have been typed as a flag, or as the host of a URL.
		for _, before := range []string{"--", "-", "//", ""} {
			if rest, ok := strings.CutPrefix(word, before); ok && isSecret(rest) {
				return before + hidden
			}
		}
		return word
	})
}
