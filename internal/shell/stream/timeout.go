package stream

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/sockets"
)

// underWay is how many bytes show that a frame was arriving. A path with a wrong MTU lets fewer
// through.
const underWay = 16 << 10

// ExplainTimeout adds the likely cause to the error of a stream that has outlasted TCPTimeout at
// either end, or was given up for a lack of memory. It returns other errors unchanged.
func (c *Conn) ExplainTimeout(err error) error {
	if err == nil {
		return nil
	}
	timeout := c.streams.Timeout()
	expired := errors.Is(err, os.ErrDeadlineExceeded)
	// The other end's deadline has begun at about the same time, and can pass first.
	closed := sockets.ClosedByPeer(err) || errors.Is(err, io.ErrUnexpectedEOF)
	expiredThere := closed && time.Since(c.opened) >= timeout-timeout/10
	muchData := c.sent > largeFrame || c.read > underWay
	silent := expired && c.own && c.read == 0
	evicted := c.slot != nil && errors.Is(err, net.ErrClosed) && !c.own
	switch {
	case evicted, closed && c.waited > 0:
		return fmt.Errorf("%w: %w", err, reason.ErrBusy)
	case muchData && (expired || expiredThere):
		if unanswered, ok := errors.AsType[*noAnswerError](err); ok {
			err = unanswered.cause // omit the hint about labels
		}
		err = fmt.Errorf("%w: %w (%s); it has %d KiB or more", err, reason.ErrLongTransfer, human.Duration(timeout), max(c.sent, c.read)>>10)
		if silent {
			return fmt.Errorf("%w; or %s", err, causesOfSilence)
		}
		return err
	case silent:
		return fmt.Errorf("%w: connected, but no answer within TCPTimeout (%s); %s", err, human.Duration(timeout), causesOfSilence)
	case expiredThere && !c.own && c.sent > 0:
		return fmt.Errorf("%w: %w (%s)", err, reason.ErrLateAnswer, human.Duration(timeout))
	default:
		return err
	}
}

const causesOfSilence = "the other node may be frozen, or its LocalState too slow"
