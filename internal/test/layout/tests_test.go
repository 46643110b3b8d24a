package layout

import (
	"go/parser"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// recompiling has the packages whose tests need both private names and a package that imports them.
var recompiling = []string{
	".", "internal/hub", "internal/shell/identity", "internal/shell/packet", "internal/shell/stream",
}

// Test files inside a package make a second version of it. Go then compiles every package between
// the external tests and that version again.
func TestTestsRecompileNoOtherPackage(t *testing.T) {
	tr := checkout(t)
	for dir := range tr.packages {
		inside, outside := testsOf(t, dir)
		others := slices.DeleteFunc(outside.imports(), func(other string) bool { return other == dir })
		recompiles := len(inside.source) > 0 && tr.reach(others...)[dir] != nil
		switch listed := slices.Contains(recompiling, dir); {
		case recompiles && !listed:
			t.Errorf("%s has internal tests, and external ones that import a package above it: "+
				"move those to internal/test/nodetest", dir)
		case listed && !recompiles:
			t.Errorf("remove %s from recompiling", dir)
		}
	}
}

// testsOf returns the test files of a folder: those of its package, and those with the suffix _test.
func testsOf(t *testing.T, dir string) (inside, outside pkg) {
	files, err := filepath.Glob(filepath.Join(root, dir, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		f, err := parser.ParseFile(positions, file, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(f.Name.Name, "_test") {
			outside.source = append(outside.source, f)
		} else {
			inside.source = append(inside.source, f)
		}
	}
	return inside, outside
}
