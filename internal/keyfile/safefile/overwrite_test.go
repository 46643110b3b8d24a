package safefile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOverwriteLeavesOnlyTheNewText(t *testing.T) {
	path, text := filepath.Join(t.TempDir(), "file"), strings.NewReader("new")
	text.ReadByte() // as after a failed copy
	err := errors.Join(os.WriteFile(path, []byte("a longer text"), 0o600), overwrite(path, text))
	if got, _ := os.ReadFile(path); err != nil || string(got) != "new" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestSourceThatFailsOverwritesNothing(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	text := strings.NewReader("new")
	var invalid *os.File
	for failing, source := range map[string]struct {
		io.Reader
		io.Seeker
	}{
		"Read": {invalid, text},
		"Seek": {text, invalid},
	} {
		err := overwrite(path, source)
		if got, _ := os.ReadFile(path); !errors.Is(err, os.ErrInvalid) || string(got) != "old" {
			t.Errorf("%s fails: %q, %v", failing, got, err)
		}
	}
}
