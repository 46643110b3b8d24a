package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestTablesAreMerged(t *testing.T) {
	for _, tt := range []struct{ output, want string }{
		{"ok\n", ""},
		{
			"=== RUN\n    | | a |\n    |---|--:|\n    | x | 1 |\n    a log line\n    | y | 2 |\n| | b | a |\n|---|--:|--:|\n| x | 3 | 1 |\n| z | | 4 |",
			"| | a | b |\n|---|--:|--:|\n| x | 1 | 3 |\n| y | 2 | |\n| z | 4 | |\n",
		},
		{
			"BenchmarkSealing/100_bytes/version_1-2   \t 1000\t  950.5 ns/op\t  0 B/op\n",
			"| | ns/op | B/op |\n|---|--:|--:|\n| 100 bytes/version 1 | 950.5 | 0 |\n",
		},
	} {
		if got := table(tt.output); got != tt.want {
			t.Errorf("%q gives\n%s\nwant\n%s", tt.output, got, tt.want)
		}
	}
}

// After an edit of the page, partPattern may miss a part. make measure would then skip that part silently.
func TestEachPartOfThePageIsFound(t *testing.T) {
	text, err := os.ReadFile("../../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	parts, err := choose(string(text), nil)
	if want := len(checks) + strings.Count(string(text), "<!-- end of ") - strings.Count(string(text), "(on request,"); len(parts) != want || err != nil {
		t.Errorf("%d parts, want %d (%v)", len(parts), want, err)
	}
	if tables, err := choose(string(text), []string{"tables"}); len(tables) != len(parts)-len(checks) || err != nil {
		t.Errorf("%d of them write a table (%v)", len(tables), err)
	}
}

func TestCheckFailsWithItsCommandAndNeedsNoPage(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	defer func(all []part) { checks = all }(checks)
	const figures = `printf '| | a |\n|---|--:|\n| x | 1 |\n'`
	for command, passes := range map[string]bool{figures: true, figures + "; false": false, "true": false} {
		checks = []part{{name: "check", command: command}}
		if err := checks[0].measure(""); (err == nil) != passes {
			t.Errorf("%s: %v", command, err)
		}
	}
}

func TestPageNotesABrokenRunButNoMissedTarget(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	t.Chdir(t.TempDir())
	if err := os.Mkdir("docs", 0o755); err != nil {
		t.Fatal(err)
	}
	const (
		empty   = "<!-- p: made by make measure (quiet, 1 min) -->\n\n    command\n<!-- end of p -->"
		figures = `printf '| | a |\n|---|--:|\n| x | 1 |\n'`
		message = "Missed target: x. The target is 2; measured 2.06."
		miss    = "; echo '" + message + `'; test "$MEASURE_TARGETS" = report`
		broken  = " **The command failed**, so the table may be incomplete or wrong."
	)
	for command, notes := range map[string]string{
		figures:                    "",
		figures + miss:             "",
		figures + "; false":        broken,
		figures + miss + "; false": broken,
	} {
		if err := os.WriteFile(page, []byte(empty), 0o644); err != nil {
			t.Fatal(err)
		}
		err := part{name: "p", command: command}.measure("origin")
		if (err == nil) != (command == figures) {
			t.Errorf("%s: %v", command, err)
		}
		if strings.Contains(command, miss) && !strings.Contains(fmt.Sprint(err), message) {
			t.Errorf("%s: the error is %v, want %q in it", command, err, message)
		}
		text, err := os.ReadFile(page)
		if !strings.HasSuffix(string(text), "origin."+notes+"\n<!-- end of p -->") {
			t.Errorf("%s writes\n%s\n(%v)", command, text, err)
		}
	}
}
