package stream

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/wait"
)

// Drain stops serving new streams. It reports whether the messages of the earlier ones have been
// queued for the program before ctx ends. It does not wait for pings and push/pulls, because their
// dialers notice a failure.
func (s *Streams) Drain(ctx context.Context) bool {
	admitted := make(chan struct{})
	select {
	case s.refuse <- admitted:
	case <-ctx.Done():
		return false
	}
	select {
	case <-admitted:
	case <-ctx.Done():
		return false
	}
	return wait.Until(ctx, s.unread.isEmpty)
}

// admitWaiting admits the streams that the transport has already accepted.
func (s *Streams) admitWaiting(streams <-chan net.Conn, answer PushPull) {
	for range maxQueued {
		select {
		case conn := <-streams:
			if conn == nil {
				return
			}
			s.admitStream(closingOnce(conn), answer)
		default:
			return
		}
	}
}

// firstByteTime is how long a new stream may be silent and still count as a message. A sender
// writes at once, but a health check may never write. The time allows for one retransmission.
const firstByteTime = 300 * time.Millisecond

// unreadStreams lists the inbound streams that may carry a message which has not been read yet.
type unreadStreams struct {
	mu sync.Mutex // leaf lock
	// expiry is when a stream stops counting. It is zero unless its first byte is being awaited.
	expiry map[net.Conn]time.Time
}

// add counts conn until it is removed.
func (u *unreadStreams) add(conn net.Conn) { u.addUntil(conn, time.Time{}) }

func (u *unreadStreams) addUntil(conn net.Conn, expiry time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.expiry == nil {
		u.expiry = make(map[net.Conn]time.Time)
	}
	u.expiry[conn] = expiry
}

func (u *unreadStreams) remove(conn net.Conn) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.expiry, conn)
	if len(u.expiry) == 0 {
		u.expiry = nil // a map keeps the memory of a burst
	}
}

func (u *unreadStreams) isEmpty() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := time.Now()
	for _, expiry := range u.expiry {
		if expiry.IsZero() || now.Before(expiry) {
			return false
		}
	}
	return true
}
