package safefile

import (
	"os"
	"path/filepath"
)

// SyncName lets the name of a new file survive a power cut, on systems that can sync a folder.
func SyncName(path string) {
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		dir.Sync()
		dir.Close()
	}
}
