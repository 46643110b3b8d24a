package sockets

import (
	"context"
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

func TestBothEndsSeeTheMark(t *testing.T) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, bound := range []netip.Addr{{}, netip.MustParseAddr("127.0.0.2")} {
		for want, dial := range map[bool]func(context.Context, netip.Addr, string) (net.Conn, error){false: Dial, true: DialMarked(Mark)} {
			near, err := dial(t.Context(), bound, l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			far, err := l.AcceptTCP()
			if err != nil {
				t.Fatal(err)
			}
			for _, end := range []*net.TCPConn{near.(*net.TCPConn), far} {
				if marked, known := Marked(end); marked != want || !known {
					t.Errorf("bound to %v, at %v: marked %v, known %v", bound, end.LocalAddr(), marked, known)
				}
				end.Close()
			}
		}
	}
}
