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
	const variable = "TESTKIT_TRACED_DIR"
	if dir := os.Getenv(variable); dir != "" {
		if err := write(dir); err != nil {
			t.Fatal(err)
		}
		t.Skip("the parent process checks the calls")
	}
	if err := exec.Command("strace", os.Args[0], "-test.list=^$").Run(); err != nil {
		t.Skip("strace is missing, or cannot run this program:", err)
	}
	dir := filepath.Join(t.TempDir(), "dir")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("strace", "-qfy", "-e", "trace=/^(write|fsync|rename.*)$", os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), variable+"="+dir)
	trace, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v:\n%s", err, trace)
	}
	var calls []string
	call := regexp.MustCompile(`(write|fsync|rename)\w*\(.*/(dir(?:/[\w.]+)?)[>"]`) // with its last path
	for _, m := range call.FindAllStringSubmatch(string(trace), -1) {
		calls = append(calls, m[1]+" "+m[2])
	}
	return strings.Join(calls, ", ")
}
