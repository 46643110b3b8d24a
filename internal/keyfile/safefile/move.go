//go:build !windows

package safefile

import (
	"errors"
	"io/fs"
	"os"
)

// MoveUnlessExists gives a file the name to, unless a file has that name, which is no error. The caller must remove from.
func MoveUnlessExists(from, to string) error {
	if err := os.Link(from, to); err == nil || errors.Is(err, fs.ErrExist) {
		return nil
	}
	return os.Rename(from, to) // the file system has no links
}
