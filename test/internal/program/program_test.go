package program

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMain(m *testing.M) { Main(m) }

func TestFlagChoosesTheLibrary(t *testing.T) {
	required := run("go", "list", "-m", "-f", "{{.Version}}", ours) // .ci/pin changes it
	replaced := "\tdep\t" + ours + "\t" + required + "\n\t=>\t"
	for want, path := range map[string]string{
		replaced + "../\t":               Build(Member),
		replaced + theirs + "\tv0.7.0\t": Build(Member, Original()),
	} {
		if got := run("go", "version", "-m", path); !strings.Contains(got, want) {
			t.Errorf("want %q in %s", want, got)
		}
	}
}

func TestProgramIsBuiltOnce(t *testing.T) {
	if first, second := Build(Member, Original()), Build(Member, Original()); first != second {
		t.Errorf("built as %s and as %s", first, second)
	}
}

func TestCommitGetsAnotherModulePath(t *testing.T) {
	dir := t.TempDir()
	files := map[string][2]string{ // before and after
		"go.mod":  {"module example.org/old\n", "module example.org/new\n"},
		"main.go": {`import "example.org/old/ring"`, `import "example.org/new/ring"`},
		"binary":  {"\x00example.org/old", "\x00example.org/old"},
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text[0]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := setModulePath(dir, "example.org/new"); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if got := string(must(os.ReadFile(filepath.Join(dir, name)))); got != text[1] {
			t.Errorf("%s has %q, want %q", name, got, text[1])
		}
	}
}
