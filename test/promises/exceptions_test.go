package promises

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// exception is a line of exceptions.txt, which explains the format.
type exception struct {
	verb string // test, omit or today
	path string // a folder or a file
	test string
}

func (e exception) String() string {
	return fmt.Sprintf("exceptions.txt: %q", strings.TrimSpace(e.verb+" "+e.path+" "+e.test))
}

const upgradePage = "docs/upgrade.md"

var (
	exceptionLine = regexp.MustCompile(`^(test \S+ \S+|(?:omit|today) \S+\.go) (corrected|internals|upgrade): (.+)$`)

	// unreleasedRows matches the rows of the release "unreleased" in the table of upgrade steps.
	// A row with an empty first cell belongs to the release above it.
	unreleasedRows = regexp.MustCompile(`(?m)^\| unreleased \|.*\n(?:\| \|.*\n)*`)
)

// newUpgradeNotes returns the unreleased upgrade steps that the released page lacks.
// It leaves out the rows of releases, which may have been reworded.
func newUpgradeNotes(released, now string) string {
	var words []string
	for _, rows := range unreleasedRows.FindAllString(now, -1) {
		for row := range strings.Lines(rows) {
			if !strings.Contains(released, row) {
				words = append(words, strings.Fields(row)...)
			}
		}
	}
	return strings.Join(words, " ")
}

func parseExceptions(text, notes string) (all []exception, err error) {
	for line := range strings.Lines(text) {
		line = strings.Join(strings.Fields(line), " ")
		if line == "" || line[0] == '#' {
			continue
		}
		m := exceptionLine.FindStringSubmatch(line)
		if m == nil {
			return nil, fmt.Errorf("exceptions.txt: %q is malformed: see the head of that file", line)
		}
		subject, kind, reason := strings.Fields(m[1]), m[2], m[3]
		e := exception{verb: subject[0], path: subject[1]}
		if e.verb == "test" {
			e.test = subject[2]
		}
		if slices.ContainsFunc(all, func(other exception) bool { return other.path == e.path && other.test == e.test }) {
			return nil, fmt.Errorf("%v is listed twice", e)
		}
		if kind == "upgrade" && !strings.Contains(notes, reason) {
			return nil, fmt.Errorf(`%v: no new line of the release "unreleased" in %s says %q`, e, upgradePage, reason)
		}
		all = append(all, e)
	}
	return all, nil
}

func TestExceptionsAreWellFormed(t *testing.T) {
	const released = "| unreleased | Old rule. |\n"
	const added = "A flag.\n| unreleased | New rule. |\n| | Next rule. |\n"
	notes := newUpgradeNotes(released, added+released+"| 0.2.0 | A rule. |\n| | Reworded rule. |\n")
	for text, want := range map[string]string{
		"# comment\n\ntest . TestA/b#01  corrected: why":    "<nil>",
		"test ring TestA upgrade: New rule":                 "<nil>",
		"test ring TestA upgrade: Next rule":                "<nil>",
		"test ring TestA upgrade: Old rule":                 "no new line",
		"test ring TestA upgrade: A flag":                   "no new line",
		"test ring TestA upgrade: Reworded rule":            "no new line",
		"test ring TestA flaky: why":                        "malformed",
		"test ring TestA internals: ":                       "malformed",
		"test TestA internals: why":                         "malformed",
		"omit ring internals: why":                          "malformed",
		"omit a.go internals: why\ntoday a.go internals: x": "twice",
	} {
		if _, err := parseExceptions(text, notes); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}
