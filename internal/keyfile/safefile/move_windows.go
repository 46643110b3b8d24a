package safefile

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// MoveUnlessExists moves a file to a new path. If that path exists, it does nothing and returns
// nil. The old path may remain, and the caller must remove it.
//
// It uses no hard link, because on Windows removing one name of a file can conflict with a reader
// of the other.
func MoveUnlessExists(from, to string) error {
	source, errFrom := syscall.UTF16PtrFromString(from)
	target, errTo := syscall.UTF16PtrFromString(to)
	err := errors.Join(errFrom, errTo)
	if err == nil {
		err = syscall.MoveFile(source, target)
	}
	if err == nil || errors.Is(err, fs.ErrExist) {
		return nil
	}
	return &os.LinkError{Op: "move", Old: from, New: to, Err: err}
}
