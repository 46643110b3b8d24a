package sockets

import (
	"net"
	"syscall"
)

// mark sets the maximum segment size that a connection announces. It ignores a refusal by the
// system, which Marked reveals later.
func mark(c syscall.RawConn, size int) error {
	return c.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, size) })
}

// Marked reports whether conn was opened by DialMarked and has passed no proxy. It works at both
// ends. known is false if the system does not report a usable segment size.
func Marked(conn *net.TCPConn) (marked, known bool) {
	size := 0
	if c, err := conn.SyscallConn(); err == nil {
		c.Control(func(fd uintptr) { size, _ = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG) })
	}
	return isMark(size)
}
