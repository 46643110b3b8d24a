package promises

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/program"
)

const (
	project = "github.com/swimguard/memberlist"

	// patience limits each wait. It only ends a test that would hang, so it is far above what a busy machine needs.
	patience = 2 * time.Minute
)

var (
	// scratch holds the programs that the tests build.
	scratch string

	// today is this checkout, with its uncommitted changes.
	today *tree

	releasedTree = sync.OnceValues(readRelease)
)

func TestMain(m *testing.M) {
	root, err := filepath.Abs("../..")
	if err == nil {
		scratch, err = os.MkdirTemp("", "promises")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(scratch)
	today = newTree("today", root)
	m.Run()
}

// tree is the repository at one commit.
type tree struct {
	name, dir string
	binary    func() (string, error)    // builds the command once
	source    func() ([]*source, error) // checks the types once
}

func newTree(name, dir string) *tree {
	tr := &tree{name: name, dir: dir}
	tr.binary = sync.OnceValues(func() (string, error) {
		path := filepath.Join(scratch, "memberlist-"+name+".exe")
		_, err := tr.goBuild("build", "-o", path, "./cmd/memberlist")
		return path, err
	})
	tr.source = sync.OnceValues(func() ([]*source, error) { return load(dir) })
	return tr
}

// theRelease returns the tree of the commit in release.txt.
func theRelease(t *testing.T) *tree {
	t.Helper()
	watchCheckout()
	release, err := releasedTree()
	must(t, err)
	return release
}

// watchCheckout makes go test forget a cached result when a file of the checkout changes. go test notes
// only the files that the test itself looks at below its module, so these paths must keep their "..".
var watchCheckout = sync.OnceFunc(func() {
	root := filepath.Join(today.dir, "test") + string(filepath.Separator) + ".."
	fs.WalkDir(os.DirFS(today.dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && (d.Name() == ".git" || d.Name() == "node_modules") {
			return fs.SkipDir
		}
		os.Stat(root + string(filepath.Separator) + path)
		return nil
	})
})

func readRelease() (*tree, error) {
	text, err := os.ReadFile("release.txt")
	if err != nil {
		return nil, err
	}
	const advice = `the promises are checked against git's history: run "git fetch --unshallow", or check out with fetch-depth 0`
	if shallow, err := git("rev-parse", "--is-shallow-repository"); err != nil {
		return nil, fmt.Errorf("this is no git checkout, but %s\n%w", advice, err)
	} else if strings.TrimSpace(shallow) != "false" {
		return nil, fmt.Errorf("this clone is shallow, but %s", advice)
	}
	commit := strings.TrimSpace(string(text))
	if !regexp.MustCompile(`^[0-9a-f]{40}$`).MatchString(commit) {
		return nil, fmt.Errorf("release.txt: %q is not the full hash of a commit", commit)
	}
	if _, err := git("cat-file", "-e", commit+"^{commit}"); err != nil {
		return nil, fmt.Errorf("this clone lacks the release %s, but %s", commit, advice)
	}
	dir, err := unpack(commit)
	return newTree(commit[:7], dir), err
}

// unpack returns a folder with the files of a commit. The path is the same in each run, because Go's build cache
// depends on it. -trimpath would do that too, but would compile the standard library once more.
func unpack(commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = scratch
	}
	dir := filepath.Join(cache, "memberlist-promises", project, commit)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); err != nil {
		return "", err
	}
	partial, err := os.MkdirTemp(filepath.Dir(dir), "partial")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(partial)
	if err := program.Unpack(today.dir, commit, partial); err != nil {
		return "", err
	}
	os.Rename(partial, dir) // fails if another run was faster
	_, err = os.Stat(dir)
	return dir, err
}

// goBuild runs go build, run or test in the tree. The release is compiled without optimisation, which is cheaper.
// Today's code keeps the usual flags, so that it shares the build cache with other tests.
func (tr *tree) goBuild(verb string, args ...string) (string, error) {
	flags := []string{verb, "-buildvcs=false", "-ldflags=-s -w"}
	if tr != today {
		flags = append(flags, "-gcflags="+project+"/...=-N -l -dwarf=false")
	}
	return output(command(context.Background(), tr.dir, "go", append(flags, args...)...))
}

// runProgram runs Go source as if it were in a new folder below dir, so that it may import the internal packages there.
func (tr *tree) runProgram(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	tmp, file := t.TempDir(), filepath.Join(dir, "promisesprogram", "main.go")
	overlay := writeOverlay(t, map[string]string{file: writeFile(t, tmp, "main.go", program)})
	out, err := tr.goBuild("run", append([]string{"-overlay", overlay, file}, args...)...)
	must(t, err)
	return out
}

// writeOverlay returns a file for the flag -overlay. An empty replacement hides a file.
func writeOverlay(t *testing.T, replace map[string]string) string {
	t.Helper()
	text, err := json.Marshal(map[string]any{"Replace": replace})
	must(t, err)
	return writeFile(t, t.TempDir(), "overlay.json", string(text))
}

// command returns the tree's command, which will run in dir.
func (tr *tree) command(ctx context.Context, t *testing.T, dir string, args ...string) *exec.Cmd {
	t.Helper()
	binary, err := tr.binary()
	must(t, err)
	return command(ctx, dir, binary, args...)
}

// try runs the tree's command in dir, and returns its standard output.
func (tr *tree) try(t *testing.T, dir string, args ...string) (string, error) {
	t.Helper()
	return output(tr.command(t.Context(), t, dir, args...))
}

// run is try for a command that must succeed.
func (tr *tree) run(t *testing.T, dir string, args ...string) string {
	t.Helper()
	out, err := tr.try(t, dir, args...)
	must(t, err)
	return strings.TrimSpace(out)
}

func git(args ...string) (string, error) {
	return output(command(context.Background(), today.dir, "git", args...))
}

// command leaves out the variables that would change the settings of an agent.
func command(ctx context.Context, dir, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(v string) bool { return strings.HasPrefix(v, "MEMBERLIST_") })
	cmd.Env = append(cmd.Env, "CGO_ENABLED=0", "GOWORK=off")
	return cmd
}

func output(cmd *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		program := strings.TrimSuffix(filepath.Base(cmd.Path), ".exe")
		err = fmt.Errorf("%s %s: %w: %s", program, strings.Join(cmd.Args[1:], " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, dir, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, name))
	must(t, err)
	return string(data)
}

// writeFile returns the path of the file.
func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}
