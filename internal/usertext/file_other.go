//go:build !unix && !windows

package usertext

import "os"

func open(path string) (*os.File, error) { return os.Open(path) }
