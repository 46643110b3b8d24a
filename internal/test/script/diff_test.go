package script

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// linesOf returns a text with one line for each word.
func linesOf(words string) string { return strings.ReplaceAll(words, " ", "\n") + "\n" }

func TestDiff(t *testing.T) {
	for _, tt := range []struct{ name, recorded, actual, want string }{
		{"equal", linesOf("a b"), linesOf("a b"), "\n"},
		{"insertion", linesOf("a b c d e f"), linesOf("a b c x d e f"), `
   12   b
   13   c
      + x
   14   d
   15   e
`},
		{"deletion", linesOf("a b c d e"), linesOf("c d e"), `
   11 - a
   12 - b
   13   c
   14   d
`},
		{"insertion that repeats a later line", linesOf("a b }"), linesOf("x } a b }"), `
      + x
      + }
   11   a
   12   b
`},
		{"near changes", linesOf("a b c d e"), linesOf("x b c d y"), `
   11 - a
      + x
   12   b
   13   c
   14   d
   15 - e
      + y
`},
		{"distant changes", linesOf("a b c d e f g"), linesOf("x b c d e f y"), `
   11 - a
      + x
   12   b
   13   c
  ...
   15   e
   16   f
   17 - g
      + y
`},
		{"nothing recorded", "", "a\n", `
      + a
`},
		{"no output", "a\n", "", `
   11 - a
`},
		{"missing final newline", "a\n", "a", `
   11 - a
      + a (no final newline)
`},
		{"carriage return", "a\r\n", "a\n", `
   11 - "a\r"
      + a
`},
	} {
		if got := "\n" + diff(tt.recorded, tt.actual, 11, unchanged); got != tt.want {
			t.Errorf("%s: the diff is%swant%s", tt.name, got, tt.want)
		}
	}
}

func TestDiffOfLargeTextsIsBounded(t *testing.T) {
	numbered := func(format string) string {
		var text strings.Builder
		for i := range 20_000 {
			fmt.Fprintf(&text, format, i)
		}
		return text.String()
	}
	recorded := numbered("%d\n")
	for _, tt := range []struct{ name, actual, want string }{
		{"all lines differ", numbered("x%d\n"), "further differences are not shown"},
		{"every other line is new", numbered("%d\nx\n"), "further differences are not shown"},
		{"one long line", numbered("%d,"), "(cut off)"},
		{"both ends differ", "x\n" + recorded + "y\n", "20000   19999\n      + y\n"},
	} {
		got := diff(recorded, tt.actual, 1, unchanged)
		if len(got) > 8000 {
			t.Errorf("%s: the diff has %d bytes, want at most 8,000", tt.name, len(got))
		} else if !strings.Contains(got, tt.want) {
			t.Errorf("%s: the diff lacks %q:\n%s", tt.name, tt.want, got)
		}
	}
}

// reportingTest records the message of a failure.
type reportingTest struct {
	testing.TB
	message string
}

func (t *reportingTest) Errorf(format string, args ...any) { t.message = fmt.Sprintf(format, args...) }

func TestCompare(t *testing.T) {
	ignoring := func(pattern string) func(string) string {
		return func(text string) string { return regexp.MustCompile(pattern).ReplaceAllString(text, "") }
	}
	failure := func(lines string) string {
		return "page.md:7: the table has changed (- recorded, + actual):\n" + lines + "If that is intended, run: make golden"
	}
	for _, tt := range []struct {
		name         string
		essence      func(string) string
		actual, want string
	}{
		{"equal", nil, "a1\nb\n", ""},
		{"different", nil, "a2\nb\n", failure("    7 - a1\n      + a2\n    8   b\n")},
		{"ignored", ignoring(`\d`), "a2\nb\n", ""},
		{"ignored beside a change", ignoring(`\d`), "a2\nc\n", failure("    7   a1\n    8 - b\n      + c\n")},
		{"ignored only in a line alone", ignoring(`\na\d`), "a2\nb\n", failure("    7 - a1\n      + a2\n    8   b\n")},
	} {
		test := &reportingTest{TB: t}
		Compare(test, Recording{File: "page.md", Line: 7, What: "the table", Text: "a1\nb\n", essence: tt.essence}, tt.actual)
		if test.message != tt.want {
			t.Errorf("%s: the failure is\n%s\nwant\n%s", tt.name, test.message, tt.want)
		}
	}
}
