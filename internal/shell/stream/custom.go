package stream

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
)

// This file adapts the streams of a custom transport, which may allow less than a TCP connection.

// closingOnce returns a stream that passes on only the first Close. Several goroutines may close a
// stream, and that of a custom transport may panic at the second call.
func closingOnce(conn net.Conn) net.Conn {
	// A TCP connection needs no wrapper, and crash detection needs its type to set socket options.
	if _, ok := conn.(*net.TCPConn); ok {
		return conn
	}
	return &onceConn{Conn: conn}
}

type onceConn struct {
	net.Conn
	closed atomic.Bool
}

// Close does not wait for an earlier call, which may block.
func (c *onceConn) Close() error {
	if c.closed.Swap(true) {
		return net.ErrClosed
	}
	return c.Conn.Close()
}

// CloseWrite forwards to the wrapped stream, so that Conn.AnswerError can still half-close it.
func (c *onceConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// maxEmptyReads is how many reads in a row may return neither bytes nor an error, as in package
// bufio.
const maxEmptyReads = 100

// readSome reads until it has at least one byte or an error. A single Read may return neither:
// adapters for websockets do that at the end of each message.
func readSome(conn net.Conn, b []byte) (int, error) {
	for range maxEmptyReads {
		if n, err := conn.Read(b); n > 0 || err != nil {
			return n, err
		}
	}
	return 0, io.ErrNoProgress
}
