package sockets

import (
	"errors"
	"io"
	"syscall"
)

// Windows has other numbers for these errors than package syscall. No other system uses them.
const (
	windowsAborted = syscall.Errno(10053)
	windowsReset   = syscall.Errno(10054)
	windowsRefused = syscall.Errno(10061)
)

// ClosedByPeer reports whether a stream was closed or reset.
func ClosedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe) || errors.Is(err, syscall.EPIPE) || Reset(err)
}

// Reset reports whether a stream was reset: by the other end, by a firewall, or by this host.
func Reset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.ECONNABORTED) || errors.Is(err, windowsReset) || errors.Is(err, windowsAborted)
}

// Refused reports whether a stream could not be opened because nothing listens.
func Refused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, windowsRefused)
}
