package serfsuites

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

const (
	ours            = "github.com/swimguard/memberlist"
	theirMemberlist = "github.com/hashicorp/memberlist"
	theirSerf       = "github.com/hashicorp/serf"
)

// A suite is the tests of one program.
type suite struct {
	module   string            // path@version
	sum      string            // as in go.sum
	folder   string            // if set, only this folder is the program, and the rest of the module is replaced
	packages []string          // patterns; tested one after the other, because they may use the same ports
	excluded map[string]string // test → reason
	unsteady map[string]rates  // the tests that fail now and then on the originals too

	isSerf bool     // the program is Serf's own library, so only memberlist is replaced
	flags  []string // for go test
}

// rates says how many of so many runs of a test have failed. The flag -runs measures them.
type rates struct{ original, ours, runs int }

// tries is how often an unsteady test may run. Every other test runs once.
const tries = 4

func (s suite) run(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs all of 127.0.0.x on the loopback interface")
	}
	dir := s.copy(t)
	if !*original {
		root, err := filepath.Abs("../../..")
		must(t, err)
		goOutput(t, dir, "mod", "edit", "-replace="+ours+"="+root,
			"-replace="+theirMemberlist+"="+filepath.Join(root, "dropin"))
		if !s.isSerf {
			goOutput(t, dir, "mod", "edit", "-replace="+theirSerf+"="+filepath.Join(root, "dropin", "serf"))
		}
		s.checkBuiltOn(t, dir, root)
	}
	// The programs' own vet findings are not under test.
	args := append([]string{"test", "-json", "-count=1", "-vet=off", "-timeout=8m"}, s.flags...)
	names := slices.Sorted(maps.Keys(s.excluded))
	for _, name := range names {
		t.Logf("excluded %s: %s", name, s.excluded[name])
	}
	args = append(args, "-skip="+exactly(names))
	for _, pattern := range s.packages {
		if *runs > 0 {
			measure(t, dir, append(args, pattern))
		} else {
			s.test(t, dir, append(args, pattern))
		}
	}
}

// test runs go test, and then again the unsteady tests that have failed.
func (s suite) test(t *testing.T, dir string, args []string) {
	selected := *only
	for try := 1; ; try++ {
		events, err := goCommand(t, dir, append(args, "-run="+selected)...).Output()
		passed, failed := report(t, events)
		if err == nil {
			if passed == 0 && *only == "" {
				t.Error("no test has passed")
			}
			return
		}
		steady := func(name string) bool { return s.unsteady[name].original == 0 }
		if try == tries || len(failed) == 0 || slices.ContainsFunc(failed, steady) || aborted.Match(events) {
			t.Errorf("go %q: %v; failed: %v", args, err, failed)
			return
		}
		for _, name := range failed {
			r := s.unsteady[name]
			t.Logf("NOTICE: %s runs again. Of %d runs, %d fail on the originals and %d on this library.", name, r.runs, r.original, r.ours)
		}
		selected = exactly(failed)
	}
}

// measure runs each test *runs times, and reports how often it has failed.
func measure(t *testing.T, dir string, args []string) {
	events, err := goCommand(t, dir, append(args, "-run="+*only, fmt.Sprint("-count=", *runs), "-timeout=0")...).Output()
	_, failed := report(t, events)
	if err != nil && (len(failed) == 0 || aborted.Match(events)) {
		t.Fatalf("go %q: %v", args, err)
	}
	failures := map[string]int{}
	for _, name := range failed {
		failures[name]++
	}
	for _, name := range slices.Sorted(maps.Keys(failures)) {
		t.Errorf("%s has failed in %d of %d runs", name, failures[name], *runs)
	}
}

// aborted matches the events of a run in which some tests have not started.
var aborted = regexp.MustCompile(`"Output":"(panic: |fatal error: |signal: )|"FailedBuild"`)

func exactly(names []string) string { return "^(" + strings.Join(names, "|") + ")$" }

// copy copies the program, and returns the folder that holds its packages.
func (s suite) copy(t *testing.T) string {
	dir := t.TempDir()
	var cached struct{ Path, Dir, Sum string }
	must(t, json.Unmarshal(goOutput(t, dir, "mod", "download", "-json", s.module), &cached))
	if cached.Sum != s.sum {
		t.Fatalf("%s has the sum %s, want %s", s.module, cached.Sum, s.sum)
	}
	if s.folder == "" || *original {
		must(t, os.CopyFS(dir, os.DirFS(cached.Dir)))
		return filepath.Join(dir, s.folder)
	}
	// A module cannot replace itself. So the folder becomes a module of its own, with the same
	// import paths, that requires the module from which it came.
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(cached.Dir, s.folder))))
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(cached.Dir, name))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, name), text, 0o644))
	}
	goOutput(t, dir, "mod", "edit", "-module="+cached.Path+"/"+s.folder, "-require="+s.module)
	return dir
}

// checkBuiltOn checks that the tests link our packages, and that every package of the
// replaced modules is compiled from the checkout in root.
func (s suite) checkBuiltOn(t *testing.T, dir, root string) {
	const format = "{{with .Module}}{{.Path}} {{$.Dir}}{{end}}"
	list := goOutput(t, dir, append([]string{"list", "-deps", "-test", "-f", format}, s.packages...)...)
	var folders []string
	for line := range strings.Lines(string(list)) {
		module, folder, _ := strings.Cut(strings.TrimSpace(line), " ")
		if module != ours && module != theirMemberlist && (module != theirSerf || s.isSerf) {
			continue
		}
		if !strings.HasPrefix(folder, root) {
			t.Fatalf("a package of %s comes from %s", module, folder)
		}
		folders = append(folders, folder)
	}
	wanted := []string{"dropin"}
	if !s.isSerf {
		wanted = append(wanted, "serf", "dropin/serf/serf")
	}
	for _, want := range wanted {
		if !slices.Contains(folders, filepath.Join(root, want)) {
			t.Fatalf("the tests do not link our package %s", want)
		}
	}
}

// report reads the output of go test -json. It logs the counts, and the output of each test that
// has not passed.
func report(t *testing.T, events []byte) (passed int, failed []string) {
	output := map[string]string{}
	tests, subtests := map[string]int{}, map[string]int{} // by action
	for line := range bytes.Lines(events) {
		var e struct{ Action, Package, Test, Output string }
		must(t, json.Unmarshal(line, &e))
		name := e.Package + " " + e.Test
		output[name] += e.Output
		if e.Action == "pass" || e.Action == "skip" && e.Test == "" {
			delete(output, name)
		}
		if strings.Contains(e.Test, "/") {
			subtests[e.Action]++
		} else if e.Test != "" {
			tests[e.Action]++
			if e.Action == "fail" {
				failed = append(failed, e.Test)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(output)) {
		t.Logf("%s\n%s", name, output[name])
	}
	t.Logf("tests: %d passed, %d failed, %d skipped; subtests: %d passed, %d failed, %d skipped",
		tests["pass"], tests["fail"], tests["skip"], subtests["pass"], subtests["fail"], subtests["skip"])
	return tests["pass"], failed
}

func goCommand(t *testing.T, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir, cmd.Stderr = dir, t.Output()
	cmd.Env = append(cmd.Environ(), "GOWORK=off", "GOFLAGS="+os.Getenv("GOFLAGS")+" -mod=mod")
	return cmd
}

func goOutput(t *testing.T, dir string, args ...string) []byte {
	t.Helper()
	out, err := goCommand(t, dir, args...).Output()
	if err != nil {
		t.Fatalf("go %q: %v\n%s", args, err, out)
	}
	return out
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
