package manual

import (
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"github.com/swimguard/memberlist/internal/test/script"
)

// The README's table quotes rows of docs/measurements.md, and its first sentences agree with them.
func TestReadmeFigures(t *testing.T) {
	goToTop(t)
	page := docs(t)["docs/measurements.md"]
	// medians leaves out the longest times, which stand in brackets.
	medians := func(row string) (ours, theirs string) {
		const cell = ` ([^|(]+?)(?: \([^|]*\))? \|`
		m := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(row) + ` \|` + cell + cell).FindStringSubmatch(page)
		if m == nil {
			t.Fatalf("docs/measurements.md has no row %q", row)
		}
		return m[1], m[2]
	}
	idle := func(row string) string {
		m := regexp.MustCompile(`(?ms)^<!-- idle: .*?^\| ` + regexp.QuoteMeta(row) + ` \| ([\d,]+);`).FindStringSubmatch(page)
		if m == nil {
			t.Fatalf("docs/measurements.md has no idle row %q", row)
		}
		return m[1] + " µs"
	}
	table := "| | this library | `hashicorp/memberlist` v0.7.0 | cluster |\n|---|--:|--:|---|\n"
	for _, r := range []struct{ inReadme, row, cluster string }{
		{"time until all detect a killed process", "1 of 8 processes killed: all know", "8 processes"},
		{"how long requests to a sharded cache keep failing after a host falls silent", "a host falls silent: requests fail for", "8 processes"},
		{"time until all detect a host that loses power", "a host loses power: all of 128 members know", "128 simulated members"},
		{"reports that a healthy member has failed, while 16 others are overloaded for two minutes", "16 of 128 overloaded: false positives", "128 simulated members"},
		{"time until a member that was cut off for 1 s knows of a crash during that second", "one of 32 is cut off for 1 s, and misses a kill", "32 simulated members"},
		{"time to recover after a network partition of ten minutes", "16 of 32 partitioned for 600 s: reconverged", "32 simulated members"},
	} {
		ours, theirs := medians(r.row)
		table += fmt.Sprintf("| %s | %s | %s | %s |\n", r.inReadme, ours, theirs, r.cluster)
	}
	for _, r := range []struct{ inReadme, ours, theirs string }{
		{"CPU time of an idle member in a second, without a `Delegate`", "this library", "`hashicorp/memberlist`"},
		{"the same with a `Delegate`", "with a `Delegate`", "`hashicorp/memberlist` with a `Delegate`"},
	} {
		table += fmt.Sprintf("| %s | %s | %s | 5 processes |\n", r.inReadme, idle(r.ours), idle(r.theirs))
	}
	script.Section(t, "README.md", "figures", table)

	seconds := func(cell string) float64 {
		v, err := strconv.ParseFloat(cell[:len(cell)-len(" s")], 64)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	for _, row := range []string{"1 of 8 processes killed: all know", "6 of 32 processes killed: all know", "a process is killed: all of 128 members know"} {
		if ours, theirs := medians(row); seconds(ours) > 0.2 || seconds(theirs) < 5 {
			t.Errorf("%s: %s and %s; the README and the demo say within 0.2 s, and 5 s or more", row, ours, theirs)
		}
	}
}
