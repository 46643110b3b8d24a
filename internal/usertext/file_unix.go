//go:build unix

package usertext

import (
	"os"
	"syscall"
)

// open opens a file without blocking. os.Open would wait for ever on a named pipe that has no
// writer.
func open(path string) (*os.File, error) { return os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) }
