package program

import (
	"strings"
	"testing"
)

func TestMain(m *testing.M) { Main(m) }

func TestFlagChoosesTheLibrary(t *testing.T) {
	const replaced = "\tdep\t" + ours + "\tv0.0.0\n\t=>\t"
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
