//go:build !linux

package sockets

import (
	"net"
	"syscall"
)

func mark(syscall.RawConn, int) error { return nil }

// Marked always returns known == false, because only Linux is known to announce the maximum segment
// size that a program sets.
func Marked(*net.TCPConn) (marked, known bool) { return false, false }

// sharePorts does nothing, because only Linux has the option.
func sharePorts(_, _ string, _ syscall.RawConn) error { return nil }
