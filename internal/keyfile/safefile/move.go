//go:build !windows

package safefile

import (
	"errors"
	"io/fs"
	"os"
)

// MoveUnlessExists moves a file to a new path. If that path exists, it does nothing and returns
// nil. The old path may remain, and the caller must remove it.
func MoveUnlessExists(from, to string) error {
	if err := os.Link(from, to); err == nil || errors.Is(err, fs.ErrExist) {
		return nil
	}
	return os.Rename(from, to) // the file system has no hard links
}
