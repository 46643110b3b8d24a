// Package program builds programs for tests, and runs them as processes.
//
// A program that must run on several libraries imports this library. A flag for Build then puts another one in its place:
//
//	program.Build(program.Member)
//	program.Build(program.Member, program.Original())
//	program.Build(program.Member, program.Release("3b943b42"))
//
// The functions that build take no test, because TestMain calls them too. They panic if a step fails.
package program

import (
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

const (
	ours   = "github.com/swimguard/memberlist"
	theirs = "github.com/hashicorp/memberlist"

	Member = ours + "/test/internal/program/member" // one member, on any library
	Serf   = "github.com/hashicorp/serf/cmd/serf"   // Serf's own command
)

var (
	scratch = sync.OnceValue(func() string { return must(os.MkdirTemp("", "program")) })
	root    = sync.OnceValue(func() string { return run("go", "list", "-m", "-f", "{{.Dir}}", ours) })
	builds  sync.Map // by the arguments of the go command, a function that builds once and returns the path
)

// Main is the TestMain of a package that builds programs. Another TestMain must call Clean itself.
func Main(m *testing.M) {
	defer Clean()
	m.Run()
}

// Clean removes all programs.
func Clean() { os.RemoveAll(scratch()) }

// Build returns the program with this import path. The first call with these flags builds it, in a folder of its own.
func Build(pkg string, flags ...string) string { return build([]string{"build"}, flags, pkg) }

// BuildTest is Build for the tests and benchmarks of a package.
func BuildTest(pkg string, flags ...string) string { return build([]string{"test", "-c"}, flags, pkg) }

// Agent returns cmd/memberlist. It is built in the root module, so it has the dependencies that users get.
func Agent() string { return Build(ours+"/cmd/memberlist", "-C", root()) }

func build(verb, flags []string, pkg string) string {
	key := strings.Join(slices.Concat(verb, flags, []string{pkg}), " ")
	once, _ := builds.LoadOrStore(key, sync.OnceValue(func() string {
		dir := newFolder()
		run("go", slices.Concat(verb, flags, []string{"-o", dir + "/", pkg})...)
		return filepath.Join(dir, must(os.ReadDir(dir))[0].Name())
	}))
	return once.(func() string)()
}

// Original returns the flag that builds on hashicorp/memberlist v0.7.0. The program can import no other package of this library.
var Original = sync.OnceValue(func() string {
	// The go command refuses one module under two paths.
	return modfile("-replace="+ours+"="+theirs+"@v0.7.0", "-droprequire="+theirs)
})

// Release returns a new flag that builds on a commit of this repository.
func Release(commit string) string {
	tree := newFolder()
	if err := Unpack(root(), commit, tree); err != nil {
		log.Panic(err)
	}
	return modfile("-replace=" + ours + "=" + tree)
}

// modfile returns the flag for an edited copy of test/go.mod. A second go.mod in the repository would go stale.
func modfile(edits ...string) string {
	dir := newFolder()
	for _, name := range []string{"go.mod", "go.sum"} {
		text := must(os.ReadFile(filepath.Join(root(), "test", name)))
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			log.Panic(err)
		}
	}
	flag := "-modfile=" + filepath.Join(dir, "go.mod")
	run("go", append([]string{"mod", "edit", flag}, edits...)...)
	return flag
}

func newFolder() string { return must(os.MkdirTemp(scratch(), "")) }

// run returns the standard output of a command.
func run(name string, args ...string) string {
	cmd := exec.Command(name, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		log.Panicf("%v: %v", cmd, err)
	}
	return strings.TrimSpace(string(out))
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}
