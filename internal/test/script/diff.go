package script

import (
	"fmt"
	"strings"
	"testing"
)

// Recording is an output that is kept in a file, and that make golden renews.
type Recording struct {
	File string
	Line int    // where Text begins in File, from 1
	What string // for the message, as in "the picture"
	Text string

	essence func(text string) string // see SectionLike; nil compares the whole text
}

// Compare fails the test with a diff if the actual output is not the recorded one.
func Compare(t testing.TB, r Recording, actual string) {
	t.Helper()
	essence := r.essence
	if essence == nil {
		essence = unchanged
	}
	if essence(r.Text) == essence(actual) {
		return
	}
	// A pattern of the text to ignore may begin with the line break before a line.
	changes := diff(r.Text, actual, r.Line, func(line string) string { return essence("\n" + line) })
	if changes == "" { // the difference spans lines
		changes = diff(r.Text, actual, r.Line, unchanged)
	}
	t.Errorf("%s:%d: %s has changed (- recorded, + actual):\n%sIf that is intended, run: make golden",
		r.File, r.Line, r.What, changes)
}

func unchanged(text string) string { return text }

// These limits bound the time that diff takes, and the size of its result.
const (
	contextLines = 2   // before and after a change
	maxChanges   = 10  // runs of differing lines
	maxRun       = 20  // lines shown of each side of a change
	maxWidth     = 800 // characters shown of a line
	lookahead    = 500 // lines searched for the end of a change
)

// diff returns the lines that differ, with context, or "" if none does. Two lines are equal if
// their keys are. Recorded lines get numbers, which begin at firstLine.
func diff(recorded, actual string, firstLine int, key func(line string) string) string {
	oldLines, oldKeys := splitLines(recorded, key)
	newLines, newKeys := splitLines(actual, key)
	var out strings.Builder
	shown := 0 // the recorded lines before this index are printed or skipped
	showContext := func(end int) {
		for ; shown < end; shown++ {
			fmt.Fprintf(&out, "%5d   %s\n", firstLine+shown, visible(oldLines[shown]))
		}
	}
	for i, j, changes := 0, 0, 0; ; changes++ {
		for i < len(oldKeys) && j < len(newKeys) && oldKeys[i] == newKeys[j] {
			i++
			j++
		}
		if changes > 0 {
			showContext(min(i, shown+contextLines))
		}
		if i == len(oldKeys) && j == len(newKeys) {
			return out.String()
		}
		if changes == maxChanges {
			return out.String() + "  ... further differences are not shown\n"
		}
		if changes > 0 && shown < i-contextLines {
			out.WriteString("  ...\n")
		}
		shown = max(shown, i-contextLines)
		showContext(i)

		removed, added := firstChange(oldKeys[i:], newKeys[j:])
		showRun(&out, oldLines[i:i+removed], func(n int) string { return fmt.Sprintf("%5d -", firstLine+i+n) })
		showRun(&out, newLines[j:j+added], func(int) string { return "      +" })
		i += removed
		j += added
		shown = i
	}
}

func splitLines(text string, key func(string) string) (lines, keys []string) {
	for line := range strings.Lines(text) {
		lines = append(lines, line)
		keys = append(keys, key(line))
	}
	return lines, keys
}

// firstChange returns how many lines of a and b precede their longest common subsequence.
func firstChange(a, b []string) (removed, added int) {
	a = a[:min(len(a), lookahead)]
	b = b[:min(len(b), lookahead)]
	// common[i][j] is the length of the longest common subsequence of a[i:] and b[j:].
	common := make([][lookahead + 1]uint16, len(a)+1)
	for i := len(a) - 1; i >= 0; i-- {
		for j := len(b) - 1; j >= 0; j-- {
			if a[i] == b[j] {
				common[i][j] = common[i+1][j+1] + 1
			} else {
				common[i][j] = max(common[i+1][j], common[i][j+1])
			}
		}
	}
	if common[0][0] == 0 {
		return len(a), len(b)
	}
	for a[removed] != b[added] {
		if common[removed+1][added] >= common[removed][added+1] {
			removed++
		} else {
			added++
		}
	}
	return removed, added
}

func showRun(out *strings.Builder, lines []string, margin func(n int) string) {
	for n, line := range lines[:min(len(lines), maxRun)] {
		fmt.Fprintf(out, "%s %s\n", margin(n), visible(line))
	}
	if len(lines) > maxRun {
		fmt.Fprintf(out, "        (and %d more)\n", len(lines)-maxRun)
	}
}

// visible returns a line without its line break, and shows what a reader could not see at its end.
func visible(line string) string {
	text, hasBreak := strings.CutSuffix(line, "\n")
	if runes := []rune(text); len(runes) > maxWidth {
		text = string(runes[:maxWidth]) + " (cut off)"
	} else if text != strings.TrimRight(text, " \t\r") {
		text = fmt.Sprintf("%q", text)
	}
	if !hasBreak {
		text += " (no final newline)"
	}
	return text
}
