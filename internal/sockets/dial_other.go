//go:build !linux

package sockets

import "syscall"

// sharePorts does nothing, because only Linux has the option.
func sharePorts(_, _ string, _ syscall.RawConn) error { return nil }
