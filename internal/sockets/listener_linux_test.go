package sockets

import (
	"io"
	"net"
	"testing"
)

func TestCloseListenerKeepsTheAcceptQueue(t *testing.T) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	for _, msg := range []string{"a", "b", "c"} {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(conn, msg)
		conn.Close()
	}
	var got []byte
	for _, conn := range CloseListener(l) {
		msg, _ := io.ReadAll(conn)
		got = append(got, msg...)
		conn.Close()
	}
	if string(got) != "abc" {
		t.Errorf(`the connections that waited carry %q, want "abc"`, got)
	}
}
