package netns

import (
	"context"
	"io"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// portProxy publishes the TCP and UDP ports of a container on its host. The member sees the host as
// the source of all that passes. The proxy is a part of the test program, so that it is back in
// time on a busy machine too.
type portProxy struct {
	site *site
	end  context.CancelFunc // closes all sockets
}

func (p *portProxy) start() {
	s := p.site
	s.net.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	p.end = cancel
	// A child of the test program may still hold the former sockets, between its fork and its exec.
	shared := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) })
	}}
	s.do(func() error {
		streams, err := shared.Listen(ctx, "tcp", s.advertise+":7946")
		if err != nil {
			return err
		}
		go p.acceptLoop(ctx, streams)
		packets, err := shared.ListenPacket(ctx, "udp", s.advertise+":7946")
		if err != nil {
			return err
		}
		go p.packetLoop(ctx, packets)
		return nil
	})
}

func (p *portProxy) stop() { p.end() }

func closeWith(ctx context.Context, c io.Closer) { context.AfterFunc(ctx, func() { c.Close() }) }

// dial connects to the member until ctx ends.
func (p *portProxy) dial(ctx context.Context, network string) (conn net.Conn, err error) {
	err = p.site.ns.do(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, p.site.bind+":7946")
		if err == nil {
			closeWith(ctx, conn)
		}
		return err
	})
	return conn, err
}

func (p *portProxy) acceptLoop(ctx context.Context, streams net.Listener) {
	closeWith(ctx, streams)
	for {
		outer, err := streams.Accept()
		if err != nil {
			return
		}
		closeWith(ctx, outer)
		go func() {
			defer outer.Close()
			inner, err := p.dial(ctx, "tcp")
			if err != nil {
				return
			}
			go func() {
				io.Copy(inner, outer)
				inner.Close()
			}()
			io.Copy(outer, inner)
		}()
	}
}

// packetLoop passes packets on. Each sender gets a socket of its own, for the answers.
func (p *portProxy) packetLoop(ctx context.Context, outer net.PacketConn) {
	closeWith(ctx, outer)
	flows := map[string]net.Conn{}
	for buf := make([]byte, 1<<16); ; {
		n, from, err := outer.ReadFrom(buf)
		if err != nil {
			return
		}
		inner := flows[from.String()]
		if inner == nil {
			inner, err = p.dial(ctx, "udp")
			if err != nil {
				continue
			}
			flows[from.String()] = inner
			go answerLoop(ctx, inner, outer, from)
		}
		inner.Write(buf[:n])
	}
}

func answerLoop(ctx context.Context, inner net.Conn, outer net.PacketConn, to net.Addr) {
	for buf := make([]byte, 1<<16); ctx.Err() == nil; {
		if n, err := inner.Read(buf); err == nil { // fails once for each packet that the container refuses
			outer.WriteTo(buf[:n], to)
		}
	}
}
