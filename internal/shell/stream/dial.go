package stream

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Connect opens a stream for a request of the given type. The caller must release the Conn and
// close its stream.
func (s *Streams) Connect(ctx context.Context, to swim.Endpoint, sealing swim.Sealing, request wire.Type, timeout time.Duration) (*Conn, error) {
	return s.connect(ctx, to, sealing, request, 0, timeout)
}

// connect is like Connect, and passes mark to Transport.Dial.
func (s *Streams) connect(ctx context.Context, to swim.Endpoint, sealing swim.Sealing, request wire.Type, mark int, timeout time.Duration) (*Conn, error) {
	conn, err := s.dial(ctx, to, request, mark, timeout)
	if err != nil {
		return nil, err
	}
	c := s.NewConn(conn, true)
	if sealing != swim.SealNew {
		return c, nil
	}
	name := ""
	// A push/pull names no recipient, because any member may answer it, and programs pass names
	// such as "*" to Join.
	if request != wire.TypePushPull {
		name = to.Name
	}
	c.frames.Chain(name)
	if request == wire.TypePing {
		return c, nil
	}
	err = c.shakeHands(ctx, timeout)
	if err == nil {
		return c, nil
	}
	c.Release()
	conn.Close()
	if errors.Is(err, reason.ErrSealPolicy) && s.driver.Policy() != seal.Required {
		// Fall back to the old encryption format: the member may have restarted with
		// hashicorp/memberlist, which cannot read version 2.
		return s.connect(ctx, to, swim.SealOld, request, mark, timeout)
	}
	return nil, err
}

// SendUser sends a message of the program over a stream of its own.
func (s *Streams) SendUser(ctx context.Context, to swim.Endpoint, msg []byte) error {
	if s.life.Closing() {
		return reason.ErrShutdown
	}
	if len(msg) > wire.MaxUserMessage {
		return reason.MessageTooLarge(len(msg), wire.MaxUserMessage)
	}
	ctx, cancel := s.life.Bind(ctx)
	defer cancel()
	return s.sendPayload(ctx, to, s.driver.SealingFor(to), wire.TypeUser, s.settings.Timeout(), msg)
}

// SendLayer is like SendUser, for the body of a wire.TypeLayer message. ctx must end at Shutdown.
func (s *Streams) SendLayer(ctx context.Context, to swim.Endpoint, sealing swim.Sealing, dialTimeout time.Duration, body []byte) error {
	return s.sendPayload(ctx, to, sealing, wire.TypeLayer, dialTimeout, body)
}

func (s *Streams) sendPayload(ctx context.Context, to swim.Endpoint, sealing swim.Sealing, kind wire.Type, dialTimeout time.Duration, msg []byte) error {
	c, err := s.Connect(ctx, to, sealing, kind, dialTimeout)
	if err != nil {
		return err
	}
	defer c.Release()
	defer c.conn.Close()
	defer context.AfterFunc(ctx, func() { c.conn.Close() })()
	c.conn.SetDeadline(time.Now().Add(s.settings.Timeout()))
	b := wire.UserHeader{UserMsgLen: len(msg)}.Append(nil)
	b[0] = byte(kind)
	if err := c.Send(envelope.Whole(append(b, msg...))); err != nil {
		return dialerError(ctx, err)
	}
	return nil
}

// dial opens a stream and sends the label header. It gives up after timeout, or when ctx
// ends. The caller must close the stream.
func (s *Streams) dial(ctx context.Context, to swim.Endpoint, request wire.Type, mark int, timeout time.Duration) (net.Conn, error) {
	if err := s.settings.CheckName(to.Name); err != nil {
		return nil, err
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	results := make(chan dialResult)
	if !s.life.Work(func() { s.openStream(ctx, to, request, mark, timeout, results) }) {
		return nil, reason.ErrShutdown
	}
	var r dialResult
	select {
	case r = <-results:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if r.err != nil {
		return nil, r.err
	}
	conn := closingOnce(r.conn)
	conn.SetDeadline(time.Now().Add(timeout))
	if header := s.codec.LabelHeader(); len(header) > 0 {
		// The write may block, because an unbuffered stream waits for a reader.
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		if _, err := conn.Write(header); err != nil {
			conn.Close()
			return nil, dialerError(ctx, err)
		}
	}
	return conn, nil
}

type dialResult struct {
	conn net.Conn
	err  error
}

// openStream calls the transport's Dial, which cannot be cancelled. So dial runs it on its own
// goroutine, and waits for the result only until ctx ends. Shutdown waits for it only for
// life.Grace.
func (s *Streams) openStream(ctx context.Context, to swim.Endpoint, request wire.Type, mark int, timeout time.Duration, results chan<- dialResult) {
	life.GrowStack()
	var r dialResult
	r.conn, r.err = s.transport.Dial(to, mark, timeout)
	if r.conn == nil && r.err == nil {
		r.err = errNoConnection
	}
	typed := sockets.TypeDialError(r.err)
	s.observeDial(to, request, typed)
	if request == wire.TypePushPull { // SendReliable must return the transport's error unchanged
		r.err = typed
	}
	select {
	case results <- r:
	case <-ctx.Done():
		if r.err == nil {
			r.conn.Close()
		}
	}
}

// Request sends a message on a stream that this node opened, and reads the beginning of
// the answer. If the answer reports an error, Request returns it as a RemoteError.
func (c *Conn) Request(ctx context.Context, msg envelope.Message, timeout time.Duration) (wire.Type, error) {
	sendErr := c.Send(msg)
	if sendErr != nil && !sockets.ClosedByPeer(sendErr) {
		return 0, dialerError(ctx, sendErr)
	}
	// If the other end closed the stream early, it may have sent an answer that says why.
	c.conn.SetDeadline(time.Now().Add(timeout))
	kind, err := c.readAnswerType()
	if err != nil {
		if c.read > 0 {
			return 0, err
		}
		return 0, dialerError(ctx, err)
	}
	if kind == wire.TypeError {
		var e wire.ErrorResponse
		if err := c.Decode(e.Decode); err != nil {
			return 0, err
		}
		return 0, c.streams.settings.RemoteError(string(e.Error))
	}
	if sendErr != nil {
		return 0, dialerError(ctx, sendErr)
	}
	return kind, nil
}

// dialerError returns the error to report when reading or writing fails on a stream that
// this node opened.
func dialerError(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx) // the stream was closed because ctx ended
	case sockets.ClosedByPeer(err):
		return &noAnswerError{err}
	default:
		return err
	}
}

var errNoConnection = errors.New("the transport returned neither a connection nor an error")

// noAnswerError says that the other end closed the stream instead of answering. A member does that
// if the labels differ, if it uses tlstransport and this node does not, or if it has too many
// streams. TLS servers do it too.
type noAnswerError struct{ cause error }

func (e *noAnswerError) Error() string {
	return e.cause.Error() + ": the other end closed the stream without an answer; most likely its label or its transport is a different one, or it is at its limit of connections, or the port belongs to another service, such as HTTPS"
}

func (e *noAnswerError) Unwrap() error { return e.cause }

func (e *noAnswerError) Is(target error) bool {
	return target == io.EOF || target == reason.ErrLabelMismatch
}
