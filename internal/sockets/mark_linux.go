package sockets

import (
	"net"
	"syscall"
)

// mark lets a connection announce a segment size. Marked tells whether the system has obeyed.
func mark(c syscall.RawConn, size int) error {
	return c.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, size) })
}

// Marked reports whether DialMarked has opened conn, at either of its ends. known is false if the system does not tell.
func Marked(conn *net.TCPConn) (marked, known bool) {
	size := 0
	if c, err := conn.SyscallConn(); err == nil {
		c.Control(func(fd uintptr) { size, _ = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG) })
	}
	return isMark(size)
}
