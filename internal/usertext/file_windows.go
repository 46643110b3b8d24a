package usertext

import (
	"os"
	"syscall"
)

// open lets others rename or remove the file meanwhile. With os.Open, either the reader or the writer fails if a file
// is read at the moment when it loses its temporary name.
func open(path string) (*os.File, error) {
	const share = syscall.FILE_SHARE_READ | syscall.FILE_SHARE_WRITE | syscall.FILE_SHARE_DELETE
	var handle syscall.Handle
	name, err := syscall.UTF16PtrFromString(path)
	if err == nil {
		handle, err = syscall.CreateFile(name, syscall.GENERIC_READ, share, nil, syscall.OPEN_EXISTING, syscall.FILE_ATTRIBUTE_NORMAL, 0)
	}
	if err != nil {
		return os.Open(path) // for its errors, and for long paths on older systems
	}
	return os.NewFile(uintptr(handle), path), nil
}
