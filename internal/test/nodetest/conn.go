package nodetest

import (
	"net"
	"sync/atomic"
)

// CountingConn counts the bytes in both directions.
type CountingConn struct {
	net.Conn
	Bytes *atomic.Int64
}

func (c CountingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.Bytes.Add(int64(n))
	return n, err
}

func (c CountingConn) Write(b []byte) (int, error) {
	c.Bytes.Add(int64(len(b)))
	return c.Conn.Write(b)
}

// SourceConn is a connection from a host.
type SourceConn struct {
	net.Conn
	Host string
}

func (c SourceConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.Host), Port: 1} }
