package promises

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestViewRollsFromTheRelease(t *testing.T) { runBeside(t, "view", "testdata/roll") }

func TestBroadcastRollsFromTheRelease(t *testing.T) { runBeside(t, "broadcast", "testdata/rollbus") }

// runBeside runs tests that have members of the release and of today's code in one process, in
// virtual time. An overlay gives them a folder of the release under another import path.
func runBeside(t *testing.T, folder, tests string) {
	module := filepath.Join(theRelease(t).dir, folder)
	moved := tests + "/released"
	adapt := strings.NewReplacer(project+"/"+folder+"/", project+"/test/promises/"+moved+"/")
	tmp, replace := t.TempDir(), map[string]string{}
	must(t, fs.WalkDir(os.DirFS(module), ".", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			source := adapt.Replace(readFile(t, module, path))
			replace[filepath.Join(moved, path)] = writeFile(t, tmp, path, source)
		}
		return err
	}))
	out, err := output(command(t.Context(), ".", "go", "test", "-count=1", "-vet=off", "-overlay", writeOverlay(t, replace), "./"+tests))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
