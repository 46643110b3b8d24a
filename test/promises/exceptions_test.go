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

var (
	exceptionLine = regexp.MustCompile(`^(test \S+ \S+|(?:omit|today) \S+\.go) (corrected|internals|upgrade): (.+)$`)
	upgradeNotes  = regexp.MustCompile(`(?s)### Before you upgrade\n(.*?)(?:\n#|$)`)
)

// newUpgradeNotes returns the lines under "Before you upgrade" that the released changelog lacks.
// It leaves out the sections of that release and of earlier ones, which may have been reworded.
func newUpgradeNotes(released, now string) string {
	sections := strings.Split("\n"+now, "\n## ")
	old := strings.Count("\n"+released, "\n## ")
	now = strings.Join(sections[:max(0, len(sections)-old)], "\n## ")
	var words []string
	for _, section := range upgradeNotes.FindAllStringSubmatch(now, -1) {
		for line := range strings.Lines(section[1]) {
			if !strings.Contains(released, strings.TrimSpace(line)) {
				words = append(words, strings.Fields(line)...)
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
			return nil, fmt.Errorf(`%v: no new line under "Before you upgrade" in CHANGELOG.md says %q`, e, reason)
		}
		all = append(all, e)
	}
	return all, nil
}

func TestExceptionsAreWellFormed(t *testing.T) {
	const released = "## 1\n### Before you upgrade\n- Old rule.\n"
	notes := newUpgradeNotes(released, "## 2\n### Before you upgrade\n\n- New rule.\n\n### Added\n- A flag.\n"+released+"- Reworded rule.\n")
	for text, want := range map[string]string{
		"# comment\n\ntest . TestA/b#01  corrected: why":    "<nil>",
		"test ring TestA upgrade: New rule":                 "<nil>",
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
