//go:build unix

package usertext

import (
	"os"
	"syscall"
)

// open does not wait for ever at a named pipe without a writer, as os.Open does.
func open(path string) (*os.File, error) { return os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) }
