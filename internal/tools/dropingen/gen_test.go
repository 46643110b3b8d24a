package dropingen

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/swimguard/memberlist/internal/test/script"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

var write = flag.Bool("write", false, "write the generated files")

func TestDropinIsFresh(t *testing.T) {
	const root = "../../.."
	testkit.NeedsCheckout(t, root)
	for _, p := range Packages {
		file := filepath.Join(root, p.File)
		want, err := Generate(root, p)
		if err != nil {
			t.Fatal(err)
		}
		if *write {
			if err := os.WriteFile(file, want, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		got, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		script.Compare(t, script.Recording{File: p.File, Line: 1, What: "the generated code", Text: string(got)}, string(want))
	}
}
