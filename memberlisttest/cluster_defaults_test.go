package memberlisttest

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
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

func TestBuildTagsChooseTheImports(t *testing.T) {
	dir := t.TempDir()
	source := fmt.Appendf(nil, "//go:build integration\n\npackage p\nimport _ %q\n", module)
	if err := os.WriteFile(filepath.Join(dir, "p_test.go"), source, 0o600); err != nil {
		t.Fatal(err)
	}
	for tags, want := range map[string]bool{"integration": true, "slow,integration": true, "slow": false} {
		info := &debug.BuildInfo{Settings: []debug.BuildSetting{{Key: "-tags", Value: tags}}}
		if got := hasChangedImports(dir, buildTags(info)...); got != want {
			t.Errorf("-tags %s: got %v", tags, got)
		}
	}
	if hasChangedImports(dir, buildTags(nil)...) {
		t.Error("the file counts without its tag")
	}
}
