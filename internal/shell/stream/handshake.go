package stream

import (
	"context"
	"fmt"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/wire"
)

// In version 2 of the encryption each frame of a stream is authenticated with the header of the frame
// before it. No two headers are equal, so only the first frame can be a recording. Therefore a stream begins
// with a handshake, which needs no clock and no memory of earlier streams:
//
//	dialer ── 1 challenge ─► listener
//	       ◄─ 2 challenge ──
//	       ── 3 request ───►
//	       ◄─ 4 answer ─────
//
// A ping needs no handshake, because its ack changes nothing.

var challengeMessage = []byte{byte(wire.TypeChallenge)}

// shakeHands is the dialer's side of the handshake.
func (c *Conn) shakeHands(ctx context.Context, timeout time.Duration) error {
	defer context.AfterFunc(ctx, func() { c.conn.Close() })()
	kind, err := c.Request(ctx, envelope.Whole(challengeMessage), timeout)
	if err == nil && kind != wire.TypeChallenge {
		return errNoHandshake
	}
	c.NextFrame()
	return err
}

// readRequest is ReadType for the listener. In version 2 it shakes hands first.
func (c *Conn) readRequest() (wire.Type, error) {
	kind, err := c.ReadType()
	if err != nil || !c.frames.Chained() || kind == wire.TypePing {
		return kind, err
	}
	if kind != wire.TypeChallenge {
		return 0, errNoHandshake
	}
	if err := c.Send(envelope.Whole(challengeMessage)); err != nil {
		return 0, err
	}
	c.NextFrame()
	return c.ReadType()
}

var errNoHandshake = fmt.Errorf("%w: the stream does not begin with a handshake", reason.ErrMalformed)
