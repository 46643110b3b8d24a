package promises

import (
	"regexp"
	"strings"
	"testing"
)

var (
	verbLine = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*)  .*?(?:\(also: ([a-z-]+)\))?$`)
	flagLine = regexp.MustCompile(`(?m)^  -([a-z][a-z0-9-]*)(?: (\S+))?$`)
)

// sampleValues has a valid value for each flag that has no list of choices.
var sampleValues = []string{"1s", "1", "a=b", "127.0.0.1:1", "1%", "1m", "100", "100000"}

// verbs returns the verbs of the help text, with their other names.
func (tr *tree) verbs(t *testing.T) (verbs []string) {
	for _, m := range verbLine.FindAllStringSubmatch(tr.run(t, "", "help"), -1) {
		verbs = append(verbs, strings.Fields(m[1]+" "+m[2])...)
	}
	return verbs
}

// flags returns the flags in the help text of a verb, each with the word for its value. A switch has none.
func (tr *tree) flags(t *testing.T, verb string) map[string]string {
	flags := map[string]string{}
	for _, m := range flagLine.FindAllStringSubmatch(tr.run(t, "", "help", verb), -1) {
		flags[m[1]] = m[2]
	}
	return flags
}

// Each command line ends in -h. The command parses the flags before it, and then runs nothing.
// So a flag passes if it is accepted, whether today's help text shows it or not.
func TestVerbsAndFlagsStay(t *testing.T) {
	release := theRelease(t)
	verbs, count := release.verbs(t), 0
	for _, verb := range verbs {
		if _, err := today.try(t, "", verb, "-h"); err != nil {
			broken(t, "memberlist "+verb, "the verb %s is gone: %v", verb, err)
			continue
		}
		if _, err := today.try(t, "", verb, "-no-such-flag", "-h"); err == nil {
			t.Errorf("%s accepts any flag before -h, so its flags cannot be checked", verb)
		}
		for name, value := range release.flags(t, verb) {
			count++
			for _, words := range usesOf(t, release, verb, name, value) {
				if _, err := today.try(t, "", words...); err != nil {
					broken(t, verb+" -"+name, "the flag -%s of %s is refused: %v", name, verb, err)
				}
			}
		}
	}
	t.Logf("%d verbs, %d flags", len(verbs), count)
	if count == 0 {
		t.Fatal("found no flag in the help texts")
	}
}

// usesOf returns command lines with a flag that the release accepts: one for each choice, or else just one.
func usesOf(t *testing.T, release *tree, verb, name, value string) (uses [][]string) {
	if value == "" {
		return [][]string{{verb, "-" + name, "-h"}}
	}
	hasChoices, values := strings.Contains(value, "|"), sampleValues
	if hasChoices {
		values = strings.Split(value, "|")
	}
	for _, v := range values {
		words := []string{verb, "-" + name, v, "-h"}
		if _, err := release.try(t, "", words...); err == nil {
			uses = append(uses, words)
			if !hasChoices {
				break
			}
		}
	}
	if len(uses) == 0 {
		t.Errorf("%s -%s of the release accepts none of %q; add a value to sampleValues", verb, name, values)
	}
	return uses
}
