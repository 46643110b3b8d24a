package memberlisttest

import (
	"bytes"
	"io"
	"net"
	"os"
	"time"
)

// pipe is one direction of a stream. Network.mu guards it.
type pipe struct {
	network *Network
	link    *link
	flight  []segment    // written and not yet arrived, in order
	arrived bytes.Buffer // arrived and not yet read
	waiting int          // total bytes in flight and arrived
	window  int          // Write blocks while waiting is at this limit
	lost    int          // bytes written since the reading end has closed
	lastDue time.Time    // when the last segment in flight arrives
	loss    float64      // the StreamLoss when the segments in flight were sent
	held    bool         // the link is blocked, so no segment arrives
	ended   bool         // the close has arrived: Read returns io.EOF after the last byte
	dead    bool         // the reading end is closed: send drops everything
	changed broadcast
}

// segment is a chunk of a stream's bytes or, if end is set, the writer's close.
type segment struct {
	due  time.Time
	data []byte
	end  bool
}

// send puts a segment in flight. Network.mu is held.
func (p *pipe) send(now time.Time, s segment) {
	if p.dead {
		p.lost += len(s.data)
		return
	}
	p.applyTopology(now)
	s.due = p.due(now, len(s.data))
	p.flight = append(p.flight, s)
	p.waiting += len(s.data)
	p.land(now)
	p.changed.signal()
}

// due returns the arrival time of size bytes that are sent now, assuming that the link is not
// blocked. They never overtake earlier bytes.
func (p *pipe) due(now time.Time, size int) time.Time {
	f := p.network.topology.on(p.link.from, p.link.to)
	due := p.link.arrival(now, &f, size).Add(p.link.stall(&f, size))
	if due.Before(p.lastDue) {
		due = p.lastDue
	}
	p.lastDue = due
	return due
}

// land moves the segments whose arrival time has come from p.flight to p.arrived. Network.mu is
// held.
func (p *pipe) land(now time.Time) {
	if p.held {
		return
	}
	for len(p.flight) > 0 && !p.flight[0].due.After(now) {
		s := p.flight[0]
		p.flight[0] = segment{}
		p.flight = p.flight[1:]
		p.arrived.Write(s.data)
		p.ended = p.ended || s.end
	}
}

// applyTopology updates the pipe, and must be called after each change of the topology. Segments
// that were due before the link was blocked still arrive. The others are sent again when the link
// reopens, or when its StreamLoss changes. Network.mu is held.
func (p *pipe) applyTopology(now time.Time) {
	p.land(now)
	blocked := p.network.topology.streamBlocked(p.link.from, p.link.to)
	loss := p.network.topology.on(p.link.from, p.link.to).StreamLoss
	if !blocked && (p.held || loss != p.loss) {
		p.lastDue = time.Time{}
		for i := range p.flight {
			p.flight[i].due = p.due(now, len(p.flight[i].data))
		}
	}
	p.held, p.loss = blocked, loss
	p.land(now)
}

// next returns when the next segment arrives, or zero if none is in flight or the link is blocked.
func (p *pipe) next() time.Time {
	if p.held || len(p.flight) == 0 {
		return time.Time{}
	}
	return p.flight[0].due
}

// conn is one end of a stream. It has no goroutine and no timer of its own: a call of
// Read waits until the next segment is due.
type conn struct {
	network       *Network
	owner         *Transport
	local, remote net.Addr
	in, out       *pipe

	// Network.mu guards what follows.
	readDeadline  time.Time
	writeDeadline time.Time
	closed        bool
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// Read waits until bytes have arrived, the other end has closed, or the
// deadline has passed. A paused node reads nothing.
func (c *conn) Read(b []byte) (int, error) {
	n := c.network
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		now := time.Now()
		c.in.land(now)
		paused := n.topology.isPaused(c.owner.name)
		switch {
		case c.closed:
			return 0, c.opError("read", net.ErrClosed)
		case expired(c.readDeadline, now):
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case len(b) == 0:
			return 0, nil
		case !paused && c.in.arrived.Len() > 0:
			got, _ := c.in.arrived.Read(b)
			c.in.waiting -= got
			c.in.changed.signal()
			return got, nil
		case !paused && c.in.ended:
			return 0, io.EOF
		}
		n.await(&c.in.changed, earliest(c.readDeadline, c.in.next()))
	}
}

// Write blocks while the window is full of unread bytes, until the deadline. If the other end has
// closed, the bytes are lost, and Write fails once that close has arrived here.
func (c *conn) Write(b []byte) (int, error) {
	network := c.network
	network.mu.Lock()
	defer network.mu.Unlock()
	written := 0
	for {
		now := time.Now()
		c.in.land(now)
		switch {
		case c.closed:
			return written, c.opError("write", net.ErrClosed)
		case expired(c.writeDeadline, now):
			return written, c.opError("write", os.ErrDeadlineExceeded)
		case c.in.ended && c.out.dead:
			return written, c.opError("write", errBrokenPipe)
		case written == len(b):
			return written, nil
		}
		ofHost := c.out.window == hostWindow
		// On a Host's connection, block once a full window has been written to the closed peer.
		// Otherwise a writer in an endless loop would stop virtual time, and the peer's close would
		// never arrive.
		if ofHost && c.out.lost >= hostWindow {
			network.await(&c.in.changed, earliest(c.writeDeadline, c.in.next()))
			continue
		}
		size := min(len(b)-written, maxSegment)
		if !c.out.dead {
			size = min(size, c.out.window-c.out.waiting)
		}
		if size > 0 {
			c.out.send(now, segment{data: bytes.Clone(b[written : written+size])})
			c.out.link.stats.StreamBytes += uint64(size)
			written += size
			continue
		}
		network.await(&c.out.changed, c.writeDeadline)
	}
}

// Close ends both directions. Bytes that were written before still arrive.
func (c *conn) Close() error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.close(time.Now())
	return nil
}

// close is Close with Network.mu held.
func (c *conn) close(now time.Time) {
	if c.closed {
		return
	}
	c.closed = true
	c.network.forget(c)
	c.out.send(now, segment{end: true})
	c.in.dead = true
	c.in.waiting = 0
	c.in.flight = nil
	c.in.arrived = bytes.Buffer{}
	c.in.changed.signal()
	c.out.changed.signal()
}

func (c *conn) SetDeadline(d time.Time) error {
	return c.setDeadlines(func() { c.readDeadline, c.writeDeadline = d, d })
}

func (c *conn) SetReadDeadline(d time.Time) error {
	return c.setDeadlines(func() { c.readDeadline = d })
}

func (c *conn) SetWriteDeadline(d time.Time) error {
	return c.setDeadlines(func() { c.writeDeadline = d })
}

// setDeadlines calls set under the lock, and wakes blocked reads and writes so that the new
// deadlines apply to them too.
func (c *conn) setDeadlines(set func()) error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.closed {
		return c.opError("set", net.ErrClosed)
	}
	set()
	c.in.changed.signal()
	c.out.changed.signal()
	return nil
}

func (c *conn) opError(op string, cause error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: cause}
}

func expired(deadline, now time.Time) bool {
	return !deadline.IsZero() && !now.Before(deadline)
}
