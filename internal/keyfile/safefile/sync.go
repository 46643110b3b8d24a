package safefile

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// SyncName lets the name of a new file survive a power cut, on systems that can sync a folder.
func SyncName(path string) {
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		dir.Sync()
		dir.Close()
	}
}

// SyncIfSupported is f.Sync, without an error on a file system that cannot sync.
func SyncIfSupported(f *os.File) error {
	err := f.Sync()
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}
