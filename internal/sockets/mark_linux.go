package sockets

import (
	"net"
	"syscall"
)

// markSegment is a maximum segment size below that of any real path. Firewalls and NATs pass it on in the first
// packet of a connection. A proxy opens a connection of its own, with the usual size.
const markSegment = 500

// mark lets a connection announce markSegment. Marked tells whether the system has obeyed.
func mark(c syscall.RawConn) error {
	return c.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, markSegment) })
}

// Marked reports whether DialMarked has opened conn, at either of its ends. known is false if the system does not tell.
func Marked(conn *net.TCPConn) (marked, known bool) {
	size := 0
	if c, err := conn.SyscallConn(); err == nil {
		c.Control(func(fd uintptr) { size, _ = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG) })
	}
	return 0 < size && size <= markSegment, size > 0
}
