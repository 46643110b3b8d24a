package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestFindsWhatDoesNotCompileElsewhere(t *testing.T) {
	folder := t.TempDir()
	err := os.CopyFS(folder, fstest.MapFS{
		"go.mod":  {Data: []byte("module example.org/m\n\ngo 1.26\n")},
		"size.go": {Data: []byte("package m\n\nfunc Size() int { return 1 << 40 }\n")},
		"kill.go": {Data: []byte("package m\n\nimport \"syscall\"\n\nfunc Kill() error { return syscall.Kill(0, 0) }\n")},

		"unused_darwin_test.go": {Data: []byte("package m\n\nimport \"errors\"\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	for platform, want := range map[string]string{
		"linux/amd64":   "[]",
		"linux/arm":     "overflows",
		"windows/amd64": "undefined: syscall.Kill",
		"darwin/arm64":  `"errors" imported and not used`,
		"linux/none":    "linux/none",
	} {
		if got := fmt.Sprint(check(folder, platform)); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", platform, got, want)
		}
	}
}
