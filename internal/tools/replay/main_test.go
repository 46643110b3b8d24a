package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWhichRunsAreReplayed(t *testing.T) {
	for line, want := range map[string]string{
		"go1.27.5 -v ./ring":   "<nil>",
		"go1.27rc1":            "<nil>",
		"go1.26.8":             "it needs go1.27, and this is go1.26.8",
		"go1.27.3":             "<nil>",
		"go1.28.0":             "it needs go1.27, and this is go1.28.0",
		"go1.27.5 --race=true": "the race detector keeps the ordinary scheduler",
		"devel":                "it needs go1.27, and this is devel",
		"go1.27.5 -race":       "the race detector keeps the ordinary scheduler",
	} {
		words := strings.Fields(line)
		if got := fmt.Sprint(fits(words[0], words[1:])); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func TestLibraryThatHasChangedGetsNoOverlay(t *testing.T) {
	library := t.TempDir()
	file := filepath.Join(library, edits[0].file)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("package synctest\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := writeOverlay(t.TempDir(), library, "go1.27"); !strings.Contains(fmt.Sprint(err), "correct that edit") {
		t.Error(err)
	}
}
