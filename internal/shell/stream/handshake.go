package stream

import (
	"context"
	"fmt"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/wire"
)

// The handshake keeps an attacker from replaying a request. In encryption version 2, each frame of
// a stream is authenticated with the header of the frame before it. No two headers are equal, so
// only the first frame can be replayed. Therefore the request comes after an exchange of
// challenges, which needs no clock and no memory of earlier streams:
//
//	dialer ── 1 challenge ─► listener
//	       ◄─ 2 challenge ──
//	       ── 3 request ───►
//	       ◄─ 4 answer ─────
//
// A ping needs no handshake, because answering it changes nothing.
// Push/pull requests and the listener's frames name no recipient.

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

// readRequest is like ReadType, for the listener. In encryption version 2 it first performs the
// handshake.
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
