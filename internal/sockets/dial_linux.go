package sockets

import "syscall"

// bindAddressNoPort is IP_BIND_ADDRESS_NO_PORT, which package syscall lacks. It applies to IPv6 too.
const bindAddressNoPort = 24

// sharePorts lets the system choose the local port when it knows the destination. Otherwise each connection
// keeps a port for itself until a minute after its end, and 500 streams a second use up the ports of the host.
func sharePorts(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, bindAddressNoPort, 1) // the dial works without it
	})
}
