package testkit

import "net"

// Pipes is a net.Listener that works in virtual time: send it one end of a net.Pipe.
type Pipes chan net.Conn

func (l Pipes) Addr() net.Addr { return new(net.UnixAddr) }
func (l Pipes) Close() error   { close(l); return nil }

func (l Pipes) Accept() (net.Conn, error) {
	if conn, ok := <-l; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}
