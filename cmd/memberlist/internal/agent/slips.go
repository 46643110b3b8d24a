package agent

import (
	"cmp"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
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
	if keyFlag.MatchString("-"+word) || usertext.LooksLikeSecret(word) || strings.HasSuffix(word, ".json") {
		return fmt.Errorf("argument %d looks like a key or its flag, or like a file of settings, but belongs to no flag; a flag begins with a plain dash, and stands before --", position)
	}
	return nil
}

// takesRandomText has the flags whose value may look like a secret: because it is one, or a public
// key, or a text that the user chooses freely and the agent sends to all members, as the names of tags.
var takesRandomText = []string{"key", "serf-rpc-key", "certificate", "authority", "name", "label", "meta", "tag", "group"}

// checkMisplacedSecrets refuses a key or a token as the value of any other flag.
func (l layers) checkMisplacedSecrets() (err error) {
	l.flags.VisitAll(func(f *flag.Flag) {
		values := []string{f.Value.String()}
		switch {
		case slices.Contains(takesRandomText, f.Name):
			return
		case f.Name == "on":
			values = l.o.on.texts // a command may have a secret among its arguments
		case !isSingle(f):
			values = usertext.List(f.Value.String())
			values = append(values, seedFilesOf(values)...)
		}
		err = cmp.Or(err, option.RefuseSecret("-"+f.Name, values...))
	})
	return err
}

// isSecretsName reports whether a tag has the name of one of Serf's secret settings. A misplaced
// brace in a JSON file can turn such a setting into a tag.
func isSecretsName(tag string) bool {
	return tag == "encrypt_key" || tag == "keyring_file" || tag == "rpc_auth"
}
