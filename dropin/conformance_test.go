package memberlist

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"

	// With these imports a change of the API also ends the caching of the result.
	_ "github.com/swimguard/memberlist"
	_ "github.com/swimguard/memberlist/serf"
)

var toOriginal = strings.NewReplacer(
	`"github.com/swimguard/memberlist"`, `"github.com/hashicorp/memberlist"`,
	`"github.com/swimguard/memberlist/serf"`, `"github.com/hashicorp/serf/serf"`,
	`"github.com/swimguard/memberlist/serf/coordinate"`, `"github.com/hashicorp/serf/coordinate"`,
)

// TestProgramsOfTheOriginalCompile builds and runs the programs in internal/test/apicheck,
// which check what programs of hashicorp's memberlist and serf rely on. It gives them hashicorp's
// import paths, and the replace directives that a user writes. It covers the module in the
// folder serf too, because that module works only together with this module.
func TestProgramsOfTheOriginalCompile(t *testing.T) {
	dropin, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	root := filepath.Dir(dropin)
	testkit.NeedsCheckout(t, root)
	dir := t.TempDir()
	run := func(args ...string) string {
		t.Helper()
		cmd := exec.Command("go", args...)
		cmd.Dir = dir
		// GOWORK is off, because a user does not have the go.work that may lie around this checkout.
		cmd.Env = append(os.Environ(), "GOWORK=off", "GOFLAGS="+os.Getenv("GOFLAGS")+" -mod=mod")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("go %q: %v\n%s", args, err, out)
		}
		return string(out)
	}

	// The program starts from this module's go.mod, because a user gets the same requirements.
	for _, name := range []string{"go.mod", "go.sum"} {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	run("mod", "edit", "-module=program", "-require=github.com/hashicorp/memberlist@v0.7.0",
		"-replace=github.com/hashicorp/memberlist="+dropin, "-replace=github.com/swimguard/memberlist="+root)

	check := func(program string) {
		t.Helper()
		source, err := os.ReadFile(filepath.Join(root, "internal", "test", "apicheck", program, "main.go"))
		if err != nil {
			t.Fatal(err)
		}
		moved := toOriginal.Replace(string(source))
		if strings.Contains(moved, `"github.com/swimguard/memberlist`) {
			t.Fatalf("%s still imports a package by its real path", program)
		}
		if err := os.Mkdir(filepath.Join(dir, program), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, program, "main.go"), []byte(moved), 0o644); err != nil {
			t.Fatal(err)
		}
		if out := run("run", "./"+program); out != "ok\n" {
			t.Errorf("%s: %s", program, out)
		}
	}
	check("conformance")
	check("grafana")

	run("mod", "edit", "-require=github.com/hashicorp/serf@v0.11.0",
		"-replace=github.com/hashicorp/serf="+filepath.Join(dropin, "serf"))
	check("serf")
	run("build", "github.com/hashicorp/serf/...")
}
