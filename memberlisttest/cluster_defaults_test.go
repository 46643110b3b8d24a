package memberlisttest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestImportsChooseTheDefaults(t *testing.T) {
	for _, tt := range []struct {
		program, test string
		changed       bool
	}{
		{module, "testing", true},
		{"fmt", module + "/serf", true},
		{"github.com/hashicorp/memberlist", module, false},
		{module, "github.com/hashicorp/serf/serf", false},
		{"fmt", module + "/memberlisttest", false},
	} {
		dir := t.TempDir()
		for file, path := range map[string]string{"p.go": tt.program, "p_test.go": tt.test} {
			if err := os.WriteFile(filepath.Join(dir, file), fmt.Appendf(nil, "package p\nimport _ %q\n", path), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := hasChangedImports(dir); got != tt.changed {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
