package sockets

import "syscall"

// bindAddressNoPort is IP_BIND_ADDRESS_NO_PORT, which package syscall lacks. It applies to IPv6
// too.
const bindAddressNoPort = 24

// sharePorts delays the choice of the local port until connect, so that connections to different
// destinations can share a port. Otherwise each connection reserves a port until a minute after it
// closes, and 500 streams a second use up the host's ports.
func sharePorts(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		// Ignore the error, because the dial also works without the option.
		syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, bindAddressNoPort, 1)
	})
}
