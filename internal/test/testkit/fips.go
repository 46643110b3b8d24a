package testkit

import (
	"os"
	"os/exec"
	"testing"
)

// FIPSOnly reports whether this process has GODEBUG=fips140=only. If not, it runs the test in a process that has,
// because Go reads the setting only at the start.
func FIPSOnly(t *testing.T) bool {
	t.Helper()
	const only = "fips140=only"
	if os.Getenv("GODEBUG") == only {
		return true
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	child := exec.Command(self, "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "GODEBUG="+only)
	if out, err := child.CombinedOutput(); err != nil {
		t.Errorf("with %s: %v\n%s", only, err, out)
	}
	return false
}
