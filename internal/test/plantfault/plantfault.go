// Package plantfault builds the tests of a package with faults in the product, to show that the tests can fail.
// One program has all faults, and a variable of the environment switches one of them on.
package plantfault

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// Variable is the environment variable that names the fault that is switched on.
const Variable = "PLANTED_FAULT"

// Edit replaces a text that a Go file has exactly once. In the new text, the word "isPlanted" is true while the fault is
// switched on. Otherwise the new text must do the same as the old one.
type Edit struct {
	Fault    string
	File     string // from the root of the checkout
	Old, New string
}

// Build builds the tests of the current folder with all edits, and returns the path of the program. An overlay
// holds the edited files, so the source stays as it is.
func Build(t *testing.T, root string, edits []Edit) string {
	root, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	write := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, data, 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	replace := replayOverlay(t)
	for path, source := range apply(t, root, edits) {
		replace[path] = write(fmt.Sprint(len(replace), "_", filepath.Base(path)), []byte(source))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, "planted_fault.exe") // Windows needs the suffix
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-overlay", write("overlay.json", overlay), "-o", program)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building with the edits: %v\n%sCorrect the new text of the edit.", err, out)
	}
	return program
}

// replayOverlay returns the files that internal/tools/replay replaces, if it runs this test.
func replayOverlay(t *testing.T) map[string]string {
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	if path := testkit.ReplayOverlay(); path != "" {
		data, err := os.ReadFile(path)
		if err == nil {
			err = json.Unmarshal(data, &overlay)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return overlay.Replace
}

// apply returns the edited files by their paths, and one more file for each package, which reads Variable.
func apply(t *testing.T, root string, edits []Edit) map[string]string {
	sources := map[string]string{}
	for _, e := range edits {
		path := filepath.Join(root, e.File)
		if sources[path] == "" {
			data, err := os.ReadFile(path)
			if err != nil {
				t.Fatalf("fault %s: %v\nFind the code, and correct the file of the edit.", e.Fault, err)
			}
			sources[path] = string(data)
		}
		if n := strings.Count(sources[path], e.Old); n != 1 {
			t.Fatalf("fault %s: %s has %q %d times, want once.\nFind the code, and correct the edit. "+
				"If the fault cannot arise any more, remove it.", e.Fault, e.File, e.Old, n)
		}
		switched := strings.ReplaceAll(e.New, "isPlanted", fmt.Sprintf("(plantedFault == %q)", e.Fault))
		sources[path] = strings.Replace(sources[path], e.Old, switched, 1)
		dir := filepath.Dir(path)
		sources[filepath.Join(dir, "planted_fault.go")] = fmt.Sprintf("package %s\nimport \"os\"\nvar plantedFault = os.Getenv(%q)\n", filepath.Base(dir), Variable)
	}
	return sources
}
