package memberlisttest

import (
	"net"
	"net/netip"
	"os"
	"syscall"
)

// These errors are wrapped in a *net.OpError. They are the same as those of real sockets, so that
// the code under test handles them in the same way.
var (
	errRefused          = os.NewSyscallError("connect", syscall.ECONNREFUSED)
	errAddrInUse        = os.NewSyscallError("bind", syscall.EADDRINUSE)
	errAddrNotAvailable = os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
	errTooLong          = os.NewSyscallError("sendto", syscall.EMSGSIZE)
	errBrokenPipe       = os.NewSyscallError("write", syscall.EPIPE)
)

// opError wraps cause in a *net.OpError for an operation of this node. network is "udp" or "tcp".
// The address to is invalid if the remote address is not known.
func (t *Transport) opError(op, network string, to netip.AddrPort, cause error) error {
	e := &net.OpError{Op: op, Net: network, Err: cause}
	if network == "udp" {
		e.Source = net.UDPAddrFromAddrPort(t.addr)
		if to.IsValid() {
			e.Addr = net.UDPAddrFromAddrPort(to)
		}
	} else if to.IsValid() {
		e.Addr = net.TCPAddrFromAddrPort(to)
	}
	return e
}

func listenError(addr netip.AddrPort, cause error) error {
	return &net.OpError{Op: "listen", Net: "tcp", Addr: net.TCPAddrFromAddrPort(addr), Err: cause}
}
