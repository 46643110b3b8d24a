package agent

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/internal/usertext"
)

// keyFlag matches the name of a flag that can supply a key, such as -key-file or -config, at the
// start of a text or of a word in it. It accepts any Unicode dash.
var keyFlag = regexp.MustCompile(`(?i)(?:^|[\pZ\pC])["']?[\p{Pd}−]+(encrypt(?:[_-]key)?|(?:serf-rpc-)?key(?:ring)?(?:[_-]file)?|config(?:-file|-dir)?)(?:[=\pZ\pC]|$)`)

// checkValue refuses a flag's value that has swallowed a flag for a key, as in "-name -key-file".
// The agent would run without the key, and might publish it. attached is true if the value was
// given after an equals sign.
func checkValue(flag, own, value string, attached bool) error {
	for _, m := range keyFlag.FindAllStringSubmatchIndex(value, -1) {
		lost := value[m[2]:m[3]]
		isFirst := usertext.Trim(value[:m[0]]) == ""
		configInTag := own == "tag" && strings.HasPrefix(lost, "config")
		isText := own == "on" || own == "meta" || configInTag // may contain a command line
		if isFirst && !(attached && own == "meta") {
			return fmt.Errorf("-%s has no value, and would take the flag %q for one", flag, lost)
		} else if !isText {
			return fmt.Errorf("-%s has the flag %q in its value; give each flag as a word of its own, without quotes around both", flag, lost)
		}
	}
	return nil
}

// checkStray refuses a word that belongs to no flag, but looks like a key, a flag for a key or a
// file of settings. Its error gives only the word's position, because the word may be a secret.
func checkStray(position int, word string) error {
	word = usertext.Value(word)
	if keyFlag.MatchString("-"+word) || usertext.LooksLikeKey(word) || strings.HasSuffix(word, ".json") {
		return fmt.Errorf("argument %d looks like a key or its flag, or like a file of settings, but belongs to no flag; a flag begins with a plain dash, and stands before --", position)
	}
	return nil
}

// checkMisplacedKeys refuses a key in base64 as the value of a flag whose errors quote only a part
// of the value, in which the key could not be recognised and hidden.
func (o *Options) checkMisplacedKeys() error {
	isKey := func(text string) bool {
		key, _, isPadded := strings.Cut(text, "=")
		return isPadded && !strings.Contains(key, " ") && usertext.LooksLikeKey(key)
	}
	for flag, values := range map[string][]string{"on": o.on.texts, "socket": {o.socket}, "snapshot": {o.serf.conf.SnapshotPath}} {
		if slices.ContainsFunc(values, isKey) {
			return fmt.Errorf("-%s: that looks like a key, which belongs into the file of -key-file", flag)
		}
	}
	return nil
}

// isSecretsName reports whether a tag has the name of one of Serf's secret settings. A misplaced
// brace in a JSON file can turn such a setting into a tag.
func isSecretsName(tag string) bool {
	return tag == "encrypt_key" || tag == "keyring_file" || tag == "rpc_auth"
}
