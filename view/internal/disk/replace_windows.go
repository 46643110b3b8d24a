package disk

import (
	"cmp"
	"os"
	"strings"

	"golang.org/x/sys/windows"
)

// replace renames a file, and returns when the new name is on the disk. It uses a write-through
// move, because Windows cannot sync a folder.
func replace(from, to string) error {
	source, errFrom := windows.UTF16PtrFromString(extended(from))
	target, errTo := windows.UTF16PtrFromString(extended(to))
	err := cmp.Or(errFrom, errTo)
	if err == nil {
		err = windows.MoveFileEx(source, target, windows.MOVEFILE_REPLACE_EXISTING|windows.MOVEFILE_WRITE_THROUGH)
	}
	if err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return nil
}

// extended adds the prefix \\?\ to an absolute path on a drive, as package os does. The prefix
// lifts Windows' limit of 260 characters.
func extended(path string) string {
	if strings.HasPrefix(path, `\\`) {
		return path
	}
	return `\\?\` + path
}
