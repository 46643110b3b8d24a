package script

import (
	_ "embed"
	"flag"
	"slices"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write the actual output into the script files")

// writers names the tests that write files, one a line. make golden runs only these.
//
//go:embed writers.txt
var writers string

// Rewrites reports whether the test must write its files, instead of checking them. It fails a
// test that writers.txt does not name, also without -rewrite, because make golden would skip it.
func Rewrites(t testing.TB) bool {
	t.Helper()
	name, _, _ := strings.Cut(t.Name(), "/")
	if !slices.Contains(strings.Fields(writers), name) {
		t.Errorf("add %s to internal/test/script/writers.txt, so that make golden runs it", name)
	}
	return *rewrite
}
