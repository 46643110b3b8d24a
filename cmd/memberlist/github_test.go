//go:build unix

package main

import (
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// Each module builds with the root from the checkout, so one that Dependabot skips is untidy after an update.
func TestDependabotCoversAllModules(t *testing.T) {
	testkit.NeedsCheckout(t, top)
	files, err := exec.Command("git", "-C", top, "ls-files", "go.mod", "*/go.mod").Output()
	if err != nil {
		t.Skip("git cannot list the modules:", err)
	}
	covered := strings.Split(captures(t, `directories: \[(.*)\]`, shipped(t, ".github/dependabot.yml"))[0], ", ")
	for file := range strings.FieldsSeq(string(files)) {
		if folder := path.Dir("/" + file); !slices.Contains(covered, folder) {
			t.Errorf(".github/dependabot.yml lacks %s", folder)
		}
	}
}

func TestWorkflowTestsTheGoOfAReleasedCommand(t *testing.T) {
	const version = `go-version: (\S+)`
	released := captures(t, version, shipped(t, ".github/workflows/release.yml"))[0]
	if tested := captures(t, version, shipped(t, ".github/workflows/test.yml")); !slices.Contains(tested, released) {
		t.Errorf("releases are built with Go %s, which is not among %v", released, tested)
	}
}
