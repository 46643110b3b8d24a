package testkit

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// DiskCalls runs the test again under strace, where write gets an empty folder. It returns the
// system calls that decide what a power cut leaves there, as in "write dir/a, fsync dir/a".
func DiskCalls(t *testing.T, write func(dir string) error) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "dir")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	trace := underStrace(t, dir, write, "-y", "-e", "trace=/^(write|fsync|rename.*|link.*)$")
	var calls []string
	call := regexp.MustCompile(`(write|fsync|rename|link)\w*\(.*/(dir(?:/[\w.]+)?)[>"]`) // with its last path
	for _, m := range call.FindAllStringSubmatch(trace, -1) {
		calls = append(calls, m[1]+" "+m[2])
	}
	return strings.Join(calls, ", ")
}

// WithFailingCalls runs the test again under strace, where check gets the path for a new file.
// The system calls on that file, such as "read,pread64", fail with errno, such as "EIO".
func WithFailingCalls(t *testing.T, calls, errno string, check func(path string) error) {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "file")
	trace := underStrace(t, path, check, "-P", path, "-e", "inject="+calls+":error="+errno)
	if !strings.Contains(trace, "(INJECTED)") {
		t.Errorf("no call has failed:\n%s", trace)
	}
}

// underStrace runs the test again with these options of strace, calls f(path) there, and returns the output.
func underStrace(t *testing.T, path string, f func(path string) error, options ...string) string {
	t.Helper()
	const variable = "TESTKIT_TRACED_PATH"
	if path := os.Getenv(variable); path != "" {
		if err := f(path); err != nil {
			t.Fatal(err)
		}
		t.Skip("the parent process runs the rest")
	}
	if err := exec.Command("strace", os.Args[0], "-test.list=^$").Run(); err != nil {
		t.Skip("strace is missing, or cannot run this program:", err)
	}
	cmd := exec.Command("strace", append(options, "-qf", os.Args[0], "-test.run=^"+t.Name()+"$")...)
	cmd.Env = append(os.Environ(), variable+"="+path)
	trace, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v:\n%s", err, trace)
	}
	return string(trace)
}
