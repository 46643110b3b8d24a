package sockets

import (
	"net"
	"net/netip"
	"syscall"
	"testing"
)

func TestDialFromTheBoundAddressReservesNoPort(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := Dial(t.Context(), netip.MustParseAddr("127.0.0.2"), l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, _ := conn.(*net.TCPConn).SyscallConn()
	raw.Control(func(fd uintptr) {
		if on, err := syscall.GetsockoptInt(int(fd), syscall.IPPROTO_IP, bindAddressNoPort); err == nil && on != 1 {
			t.Errorf("the connection from %v has a port for itself", conn.LocalAddr())
		}
	})
}
