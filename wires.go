package memberlist

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// A wire is an idle stream whose end tells of a crash. internal/swim/core/wires.go decides which wires
// this node has. This file holds their streams:
//
//	openWire ── ping, as wire.TypeWire ──► acceptWire
//	         ◄───── ack, with the path ───
//	wireLoop ◄──── farewell, or nothing ─► wireLoop

const (
	// wireKeepAlive is the time between the TCP keepalives of the node that has opened a wire.
	// Balancers and firewalls forget a stream that is idle for four to six minutes. The other node
	// waits twice as long, so it sends keepalives only when none arrive.
	wireKeepAlive = time.Minute

	// farewellTimeout limits the wait for a custom transport to take a farewell. TCP takes it at once.
	farewellTimeout = 100 * time.Millisecond
)

var errWireRefused = errors.New("the wire is not from a member, or this node takes no more wires")

// openWire opens the wire that the protocol asks for.
func (m *Memberlist) openWire(d swim.Dial) {
	d.Deadline = time.Now().Add(m.config.tcpTimeout())
	conn, got, err := m.dialForAck(d)
	if err != nil {
		m.step(func(s *core.Core, now time.Time) { s.WireEnded(now, d.ID, swim.WireLapsed) })
		return
	}
	ctx, cancel := context.WithCancel(m.ctx)
	m.step(func(s *core.Core, now time.Time) {
		if m.wires[d.ID] = cancel; !s.WireOpened(now, d.ID, swim.PathOfAnswer(got)) {
			cancel()
		}
	})
	m.keepWire(ctx, d.ID, conn, wireKeepAlive)
}

// acceptWire answers the request for a wire. If kept is true, the caller must not close the stream.
func (m *Memberlist) acceptWire(r *frameReader) (kept bool, err error) {
	var req wire.Ping
	if err := r.decode(req.Decode); err != nil {
		return false, fmt.Errorf("failed to decode the request for a wire: %w", err)
	}
	from := m.openerOf(r.conn, r.conn.RemoteAddr())
	var id swim.DialID
	var path swim.WirePath
	var ctx context.Context
	m.step(func(s *core.Core, now time.Time) {
		if id, path = s.AcceptWire(now, from, &req); id != 0 {
			ctx, m.wires[id] = context.WithCancel(m.ctx)
		}
	})
	ack := whole(wire.Ack{SeqNo: req.SeqNo, Got: path.Answer()}.Append(nil))
	if path == swim.PathProxied {
		r.send(ack)
		sayFarewell(r.conn) // for an opener that does not read the path
		return false, nil
	}
	if id == 0 {
		m.meter.ReportDropped(reason.Wire)
		m.answerError(r, errWireRefused)
		return false, nil
	}
	if r.send(ack) != nil {
		m.wireEnded(id, swim.WireLapsed)
		return false, nil
	}
	m.keepWire(ctx, id, r.conn, 2*wireKeepAlive)
	return true, nil
}

// openerOf returns what this node sees of the end that has opened conn, and has the address end. With a custom
// Transport that is only the host, because the two ends of its streams need not agree on anything else.
func (m *Memberlist) openerOf(conn net.Conn, end net.Addr) swim.Opener {
	at := sourceEndpoint(end).Addr
	o := swim.Opener{Host: at.Addr().WithZone("")}
	if tcp, ok := conn.(*net.TCPConn); ok && m.netTransport != nil {
		o.Port = at.Port()
		o.Marked, o.SeesMarks = sockets.Marked(tcp)
	}
	return o
}

// keepWire hands the stream of an open wire to wireLoop.
func (m *Memberlist) keepWire(ctx context.Context, id swim.DialID, conn net.Conn, keepAlive time.Duration) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: keepAlive})
	}
	conn.SetDeadline(time.Time{})
	if !m.wireLoops.Enter() {
		sayFarewell(conn)
		return
	}
	m.reportWires()
	go m.wireLoop(ctx, id, conn)
}

// wireLoop waits for the end of a wire. keepWire starts it. When ctx ends, it says farewell and
// ends too; Shutdown waits for it in m.wireLoops.
func (m *Memberlist) wireLoop(ctx context.Context, id swim.DialID, conn net.Conn) {
	stop := context.AfterFunc(ctx, func() { sayFarewell(conn) })
	n, err := conn.Read(make([]byte, 1))
	how := endingOf(err)
	if stop(); n > 0 || ctx.Err() != nil {
		how = swim.WireLapsed
	}
	conn.Close()
	// The step may call the Delegate, which may call Shutdown.
	entered := m.workers.Enter()
	m.wireLoops.Leave()
	if entered {
		defer m.workers.Leave()
		m.wireEnded(id, how)
	}
}

func (m *Memberlist) wireEnded(id swim.DialID, how swim.WireEnding) {
	m.step(func(s *core.Core, now time.Time) {
		m.wires[id]()
		delete(m.wires, id)
		s.WireEnded(now, id, how)
	})
	m.reportWires()
}

func (m *Memberlist) reportWires() {
	m.mu.Lock()
	open := len(m.wires)
	m.mu.Unlock()
	m.meter.Report(meter.Wires, open)
}

// sayFarewell closes a wire so that the other end does not take it for a crash.
func sayFarewell(conn net.Conn) {
	conn.SetDeadline(time.Now().Add(farewellTimeout))
	conn.Write([]byte{wire.Farewell})
	conn.Close()
}

// abandonWire closes a wire that a slow member may still accept. That member may read the farewell together with
// the request, and overlook it. So a TCP stream ends with a reset, which is no sign of a crash.
func abandonWire(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		tcp.SetLinger(0)
	}
	sayFarewell(conn)
}

// endingOf says what the error of a read means for a wire.
func endingOf(err error) swim.WireEnding {
	switch {
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe):
		return swim.WireClosed
	case sockets.Reset(err):
		return swim.WireReset
	}
	return swim.WireLapsed
}
