package stream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// A wire is an idle stream whose end tells of a crash. The protocol decides which wires
// this node has. This file holds their streams:
//
//	OpenIdleConn ── ping, as wire.TypeWire ──► acceptIdleConn
//	         ◄───── ack, with the path ───
//	idleConnLoop ◄─── notification, or none ─► idleConnLoop

const (
	// idleConnKeepAlive is the time between the TCP keepalives of the node that has opened a wire.
	// Balancers and firewalls forget a stream that is idle for four to six minutes. The other node
	// waits twice as long, so it sends keepalives only when none arrive.
	idleConnKeepAlive = time.Minute

	// closeNotificationTimeout limits the wait for a custom transport to take a close notification. TCP takes it at once.
	closeNotificationTimeout = 100 * time.Millisecond
)

var errIdleConnRefused = errors.New("the wire is not from a member, or this node takes no more wires")

// OpenIdleConn opens the wire that the protocol asks for.
func (s *Streams) OpenIdleConn(d swim.Dial) {
	d.Deadline = time.Now().Add(s.settings.Timeout())
	conn, got, err := s.dialIdleConn(d)
	if err != nil {
		s.driver.Step(func(core *core.Core, now time.Time) { core.IdleConnEnded(now, d.ID, swim.ConnLapsed) })
		return
	}
	ctx, cancel := context.WithCancel(s.life.Context())
	s.driver.Step(func(core *core.Core, now time.Time) {
		s.idleConns[d.ID] = cancel
		if !core.IdleConnOpened(now, d.ID, swim.PathOfAnswer(got)) {
			cancel()
		}
	})
	s.keepIdleConn(ctx, d.ID, conn, idleConnKeepAlive)
}

// dialIdleConn returns the stream of a wire, and Ack.Got. A member of an older release takes sockets.Mark for a proxy's segment
// size, so it is asked again with the marks that it sees. Comparing ports instead would miss a proxy that keeps them.
func (s *Streams) dialIdleConn(d swim.Dial) (net.Conn, []byte, error) {
	conn, got, err := s.dialForAck(d, sockets.Mark)
	for _, mark := range []int{sockets.FormerMarkWithTimestamps, sockets.FormerMark} {
		if err != nil || !swim.MayHaveMissedMark(got) {
			break
		}
		notifyAndClose(conn)
		conn, got, err = s.dialForAck(d, mark)
	}
	return conn, got, err
}

// acceptIdleConn answers the request for a wire. If kept is true, the caller must not close the stream.
//
// A kept stream has no timeout. Without SealRequired, an outsider can open one with a replayed
// request. If it comes from another host, its end has no effect while the neighbours' own are open.
// From the member's own host, the request acts as a reset of that member's connection. An attacker
// on the path can end a connection or forge its close notification with any policy. A living member
// answers the pings that follow, and a later crash is noticed by probes.
func (s *Streams) acceptIdleConn(c *Conn) (kept bool, err error) {
	var req wire.Ping
	if err := c.Decode(req.Decode); err != nil {
		return false, fmt.Errorf("failed to decode the request for a wire: %w", err)
	}
	from := s.openerOf(c.conn, c.conn.RemoteAddr())
	var id swim.DialID
	var path swim.ConnPath
	var ctx context.Context
	s.driver.Step(func(core *core.Core, now time.Time) {
		id, path = core.AcceptIdleConn(now, from, &req)
		if id != 0 {
			ctx, s.idleConns[id] = context.WithCancel(s.life.Context())
		}
	})
	ack := envelope.Whole(wire.Ack{SeqNo: req.SeqNo, Got: path.Answer()}.Append(nil))
	if path == swim.PathProxied {
		c.Send(ack)
		notifyAndClose(c.conn) // for an opener that does not read the path
		return false, nil
	}
	if id == 0 {
		s.report.Meter.ReportDropped(reason.Wire)
		c.AnswerError(errIdleConnRefused)
		return false, nil
	}
	if c.Send(ack) != nil {
		s.idleConnEnded(id, swim.ConnLapsed)
		return false, nil
	}
	s.keepIdleConn(ctx, id, c.conn, 2*idleConnKeepAlive)
	return true, nil
}

// openerOf returns what this node sees of the end that has opened conn, and has the address end. With a custom
// Transport that is only the host, because the two ends of its streams need not agree on anything else.
func (s *Streams) openerOf(conn net.Conn, end net.Addr) swim.Opener {
	at := driver.SourceEndpoint(end).Addr
	o := swim.Opener{Host: at.Addr().WithZone("")}
	if tcp, ok := conn.(*net.TCPConn); ok && s.transport.Sockets {
		o.Port = at.Port()
		o.Marked, o.SeesMarks = sockets.Marked(tcp)
	}
	return o
}

// keepIdleConn hands the stream of an open wire to idleConnLoop.
func (s *Streams) keepIdleConn(ctx context.Context, id swim.DialID, conn net.Conn, keepAlive time.Duration) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: keepAlive})
	}
	conn.SetDeadline(time.Time{})
	if !s.life.IdleConnThenWork(func() func() { return s.idleConnLoop(ctx, id, conn) }) {
		notifyAndClose(conn)
	}
}

// idleConnLoop waits for the end of a wire. keepIdleConn starts it. When ctx ends, it sends a close notification and
// ends too; Shutdown waits for it as a wire.
func (s *Streams) idleConnLoop(ctx context.Context, id swim.DialID, conn net.Conn) (work func()) {
	s.reportWires()
	stop := context.AfterFunc(ctx, func() { notifyAndClose(conn) })
	n, err := readSome(conn, make([]byte, 1))
	how := endingOf(err)
	stop()
	if n > 0 || ctx.Err() != nil {
		how = swim.ConnLapsed
	}
	conn.Close()
	return func() { s.idleConnEnded(id, how) } // the step may call the Delegate, which may call Shutdown
}

func (s *Streams) idleConnEnded(id swim.DialID, how swim.ConnEnding) {
	s.driver.Step(func(core *core.Core, now time.Time) {
		s.idleConns[id]()
		delete(s.idleConns, id)
		core.IdleConnEnded(now, id, how)
	})
	s.reportWires()
}

func (s *Streams) reportWires() {
	var open int
	s.driver.Read(func(*core.Core) { open = len(s.idleConns) })
	s.report.Meter.Report(meter.Wires, open)
}

// CloseIdleConn lets a wire send a close notification and end. The caller must hold the driver's lock.
func (s *Streams) CloseIdleConn(id swim.DialID) { s.idleConns[id]() }

// notifyAndClose closes a wire so that the other end does not take it for a crash.
func notifyAndClose(conn net.Conn) {
	conn.SetDeadline(time.Now().Add(closeNotificationTimeout))
	conn.Write([]byte{wire.CloseNotification})
	conn.Close()
}

// abandonIdleConn closes a wire that a slow member may still accept. That member may read the close notification together with
// the request, and overlook it. So a TCP stream ends with a reset, which is no sign of a crash.
func abandonIdleConn(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		tcp.SetLinger(0)
	}
	notifyAndClose(conn)
}

// endingOf says what the error of a read means for a wire.
func endingOf(err error) swim.ConnEnding {
	switch {
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe):
		return swim.ConnClosed
	case sockets.Reset(err):
		return swim.ConnReset
	}
	return swim.ConnLapsed
}
