package agent

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/swimguard/memberlist/internal/usertext"
)

// keyFlag matches a flag that may bring a key, with any kind of dash, at the beginning of a text or of a word in it.
var keyFlag = regexp.MustCompile(`(?i)(?:^|[\pZ\pC])["']?[\p{Pd}−]+(encrypt(?:[_-]key)?|(?:serf-rpc-)?key(?:ring)?(?:[_-]file)?|config(?:-file|-dir)?)(?:[=\pZ\pC]|$)`)

// checkValue refuses a value in which a flag for a key has got lost. The agent would run without the key, and might
// publish it. attached says that the value stands behind an equals sign.
func checkValue(flag, own, value string, attached bool) error {
	for _, m := range keyFlag.FindAllStringSubmatchIndex(value, -1) {
		lost := value[m[2]:m[3]]
		isFirst := usertext.Trim(value[:m[0]]) == ""
		configInTag := own == "tag" && strings.HasPrefix(lost, "config")
		isText := own == "on" || own == "meta" || configInTag // may be a command line
		if isFirst && !(attached && own == "meta") {
			return fmt.Errorf("-%s has no value, and would take the flag %q for one", flag, lost)
		} else if !isText {
			return fmt.Errorf("-%s has the flag %q in its value; give each flag as a word of its own, without quotes around both", flag, lost)
		}
	}
	return nil
}

// checkStray refuses a word that is no flag, but may be meant to bring a key. Its error does not quote the word.
func checkStray(position int, word string) error {
	word = usertext.Value(word)
	if keyFlag.MatchString("-"+word) || usertext.LooksLikeKey(word) || strings.HasSuffix(word, ".json") {
		return fmt.Errorf("argument %d looks like a key or its flag, or like a file of settings, but belongs to no flag; a flag begins with a plain dash, and stands before --", position)
	}
	return nil
}

// isSecretsName reports whether a tag is named like a setting of Serf that has a secret, as after a misplaced brace.
func isSecretsName(tag string) bool {
	return tag == "encrypt_key" || tag == "keyring_file" || tag == "rpc_auth"
}
