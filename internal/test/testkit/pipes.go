package testkit

import (
	"context"
	"net"
	"sync"
)

// Pipes is a net.Listener that works in virtual time. It may be closed during a dial, because
// net/http goes on dialing for a request that has ended.
type Pipes struct {
	conns   chan net.Conn // never closed, because dialers send on it
	closed  chan struct{}
	closing sync.Once
}

// NewPipes returns an open listener.
func NewPipes() *Pipes {
	return &Pipes{conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Dial is an http.Transport.DialContext. It waits until the listener accepts or is closed, or
// until ctx ends.
func (l *Pipes) Dial(ctx context.Context, _, _ string) (net.Conn, error) {
	near, far := net.Pipe()
	if err := l.Offer(ctx, far); err != nil {
		return nil, err
	}
	return near, nil
}

// Offer passes conn to Accept, and waits as Dial does.
func (l *Pipes) Offer(ctx context.Context, conn net.Conn) error {
	select {
	case l.conns <- conn:
		return nil
	case <-l.closed:
		return net.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *Pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *Pipes) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return nil
}

func (l *Pipes) Addr() net.Addr { return new(net.UnixAddr) }
