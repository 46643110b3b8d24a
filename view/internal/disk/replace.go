//go:build !windows

package disk

import (
	"errors"
	"os"
	"path/filepath"
)

// replace renames a file, and returns when the new name is on the disk.
func replace(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	folder, err := os.Open(filepath.Dir(to))
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}
