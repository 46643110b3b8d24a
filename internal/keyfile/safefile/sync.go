package safefile

import (
	"os"
	"path/filepath"
)

// SyncName syncs the directory of path, where the system allows that, so that a new file's name
// survives a power cut.
func SyncName(path string) {
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		dir.Sync()
		dir.Close()
	}
}
