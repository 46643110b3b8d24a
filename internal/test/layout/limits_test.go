package layout

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

var lower = flag.Bool("lower", false, "lower the limits in testdata to the present figures")

// A line of limits is a number and the name of a figure. With a ~ behind the number, -lower leaves the line
// alone, because ordinary work moves that figure.
func TestLimits(t *testing.T) {
	all := measure(t)
	files, _ := filepath.Glob("testdata/*.txt")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.ReplaceAll(string(text), "\r", ""), "\n")
		for i, line := range lines {
			number, name, _ := strings.Cut(strings.TrimSpace(line), " ")
			if number == "" || number[0] == '#' {
				continue
			}
			name = strings.TrimSpace(name)
			limit, err := strconv.Atoi(strings.TrimSuffix(number, "~"))
			got, ok := all[name]
			switch delete(all, name); {
			case err != nil || !ok:
				t.Errorf("%s:%d: no limit of a figure, or the second one", file, i+1)
			case got.n > limit:
				t.Errorf("%s:%d: %s: %d, and the limit is %d. %s", file, i+1, name, got.n, limit, got.where)
			case !strings.HasSuffix(number, "~"):
				lines[i] = fmt.Sprintf("%6d  %s", got.n, name)
			}
			t.Logf("%6d of %6d  %s %s", got.n, limit, name, got.where)
		}
		if *lower {
			if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, got := range all {
		t.Errorf("no limit: %6d  %s", got.n, name)
	}
}
