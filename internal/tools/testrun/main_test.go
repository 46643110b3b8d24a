package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"
)

func TestLastLinesNameTheFailuresOfAllModules(t *testing.T) {
	if _, err := exec.LookPath("go"); err != nil {
		t.Skip(err)
	}
	t.Chdir(t.TempDir())
	t.Setenv("GOWORK", "off")
	err := os.CopyFS(".", fstest.MapFS{
		"go.mod":        {Data: []byte("module root\ngo 1.25")},
		"a.go":          {Data: []byte("package a; var _ = undefined")},
		"nested/go.mod": {Data: []byte("module nested\ngo 1.25")},
		"nested/a.go":   {Data: []byte("package a; var _ = undefined")},
		"good/go.mod":   {Data: []byte("module good\ngo 1.25")},
		"good/a.go":     {Data: []byte("package a")},
	})
	if err != nil {
		t.Fatal(err)
	}
	const want = `
0 passed, 3 failed
FAILED go test -C missing (exit status 1)
FAILED nested (does not build)
FAILED root (does not build)
`
	var shown strings.Builder
	passed := run(&shown, []string{"-vet=off", ".", "-beside", "missing nested good", "-vet=off", "."})
	if passed || !strings.HasSuffix(shown.String(), want) {
		t.Errorf("passed: %v, shown:\n%s", passed, &shown)
	}
}
