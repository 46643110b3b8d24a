package promises

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The tests in testdata/roll run groups of two releases in one process, in virtual time. An overlay gives them the
// module view of b868bd8 under another import path.
func TestViewRollsFromItsFirstRelease(t *testing.T) {
	all := releases(t)
	module := filepath.Join(all[slices.IndexFunc(all, func(tr *tree) bool { return tr.name == "b868bd8" })].dir, "view")
	const moved = "testdata/roll/released"
	tmp, replace := t.TempDir(), map[string]string{}
	must(t, fs.WalkDir(os.DirFS(module), ".", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			source := strings.ReplaceAll(readFile(t, module, path), project+"/view/", project+"/interop/promises/"+moved+"/")
			replace[filepath.Join(moved, path)] = writeFile(t, tmp, path, source)
		}
		return err
	}))
	out, err := output(command(t.Context(), ".", "go", "test", "-count=1", "-vet=off", "-overlay", writeOverlay(t, replace), "./testdata/roll"))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
