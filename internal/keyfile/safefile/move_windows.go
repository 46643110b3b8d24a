package safefile

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// MoveUnlessExists gives a file the name to, unless a file has that name, which is no error. The caller must remove from.
//
// It makes no link, because removing one name of a file can conflict with a reader of the other.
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
