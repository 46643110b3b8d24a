package promises

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestViewRollsFromItsFirstRelease(t *testing.T) {
	runBeside(t, "b868bd8", "view", "testdata/roll", ".")
}

// In that release, all messages wait for a write, and elections have other times.
func TestViewRollsFromTheReleaseThatWaitsForEachWrite(t *testing.T) {
	runBeside(t, "d042068", "view", "testdata/roll", "^TestUpgradeAndRollback$")
}

func TestBroadcastRollsFromItsFirstRelease(t *testing.T) {
	runBeside(t, "d042068", "broadcast", "testdata/rollbus", ".")
}

func TestBroadcastRollsFromItsFirstReleaseWithRepair(t *testing.T) {
	runBeside(t, "2b42d07", "broadcast", "testdata/rollbus", "TestRolloutAndBackWithLoss/names|TestLoad")
}

func TestBroadcastRollsFromItsLastReleaseWithoutBackpressure(t *testing.T) {
	runBeside(t, "cfa407c", "broadcast", "testdata/rollbus", "TestRolloutAndBackWithLoss/new_names|TestLoad")
}

// addedFile takes the name of the package and the release.
const addedFile = `package %s

import (
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/logs"
)

const ReleaseCommit = %q

func logOf(list layer.Memberlist) *logs.Logger { return layer.Of(list).Log }
`

// runBeside runs tests that have members of two releases in one process, in virtual time. An overlay gives them a
// folder of the release under another import path, with the constant ReleaseCommit.
func runBeside(t *testing.T, release, folder, tests, pattern string) {
	all := releases(t)
	module := filepath.Join(all[slices.IndexFunc(all, func(tr *tree) bool { return tr.name == release })].dir, folder)
	moved := tests + "/released"
	adapt := strings.NewReplacer(
		project+"/"+folder+"/", project+"/test/promises/"+moved+"/",
		project+"/internal/peek", project+"/test/promises/testdata/peek",
		"logs.Of(", "logOf(",
	)
	tmp, replace := t.TempDir(), map[string]string{}
	must(t, fs.WalkDir(os.DirFS(module), ".", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			source := adapt.Replace(readFile(t, module, path))
			replace[filepath.Join(moved, path)] = writeFile(t, tmp, path, source)
		}
		return err
	}))
	replace[filepath.Join(moved, "release_commit.go")] = writeFile(t, tmp, "release_commit.go", fmt.Sprintf(addedFile, folder, release))
	out, err := output(command(t.Context(), ".", "go", "test", "-count=1", "-vet=off", "-run", pattern, "-overlay", writeOverlay(t, replace), "./"+tests))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
