package meter_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/test/script"
)

func TestDocumentedMetrics(t *testing.T) {
	var b strings.Builder
	b.WriteString("\n| metric | type | meaning |\n|---|---|---|\n")
	for _, m := range meter.All {
		name, kind := m.Name, fmt.Sprint(m.Type)
		if m.Labels != "" {
			name += "{" + strings.ReplaceAll(m.Labels, " ", "") + "}"
		}
		if slices.Contains([]string{"ms", "s", "seconds", "bytes"}, m.Unit) { // Help says what the others count
			kind += ", " + m.Unit
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", name, kind, m.Help)
	}
	b.WriteString("\n")
	script.Section(t, "../../docs/metrics.md", "metrics", b.String())
}

// TestEveryMetricIsReported looks for each variable of the list in the source of the
// root package, of its shell and of the packages serf and broadcast.
func TestEveryMetricIsReported(t *testing.T) {
	var sources strings.Builder
	files, _ := filepath.Glob("../../*.go")
	shell, _ := filepath.Glob("../shell/*/*.go")
	files = append(files, shell...)
	serf, _ := filepath.Glob("../../serf/*.go")
	for _, file := range append(append(files, serf...), "meter.go", "metrics.go", "serf.go", "package_broadcast.go", "../../broadcast/report.go", "../../serf/coordinate/client.go") {
		if b, err := os.ReadFile(file); err == nil && !strings.HasSuffix(file, "_test.go") {
			sources.WriteString(strings.ReplaceAll(string(b), "report(", "meter."))
		}
	}
	names := regexp.MustCompile(`(?m)^\t(\w+) += define(?:Serf)?\(`).FindAllStringSubmatch(sources.String(), -1)
	if own := slices.DeleteFunc(slices.Clone(meter.All), (*meter.Metric).OfView); len(names) != len(own) {
		t.Errorf("%d variables for %d metrics", len(names), len(own))
	}
	for _, name := range names {
		if !strings.Contains(sources.String(), "meter."+name[1]) {
			t.Errorf("%s is never reported", name[1])
		}
	}
}
