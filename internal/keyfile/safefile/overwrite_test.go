package safefile

import (
	"errors"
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
