package hub

import (
	"context"
	"encoding/binary"
	"net"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/wait"
)

const (
	// redialDelay is the time between a failed dial and the next one to the same address.
	redialDelay = time.Second

	// receiptTimeout is how long a link waits for a receipt, a byte with which the other end
	// confirms packets, before it closes the connection. TCP alone would retransmit for a quarter
	// of an hour, at intervals of up to two minutes. 3 s is below the shortest default suspicion
	// timeout on a LAN (4 s).
	receiptTimeout = 3 * time.Second

	// receiptBytes is about the most that a link sends between two requests for a receipt, so that
	// a slow connection does not look dead.
	receiptBytes = 16 << 10
)

// link is an outbound connection for packets, with its queue. After a link has ended, the next
// packet to its address starts a new one.
type link struct {
	hub    *Hub
	to     memberlist.Address
	ctx    context.Context // cancelling it closes the connection
	cancel context.CancelFunc
	woken  chan struct{}
	dialed chan struct{} // closed when conn or err is set
	busy   wait.Gate     // entered while receipts are missing, and by each Borrow

	// links.mu guards these.
	conn    net.Conn
	err     error
	process uint64 // the Hub.process of the other end
	queue   [][]byte
	queued  int // bytes in queue, with packetCost for each packet
	used    time.Time
	retired bool

	mu      sync.Mutex // guards missing and the read deadline
	missing int        // receipts that were requested and have not arrived
}

func newLink(h *Hub, to memberlist.Address) *link {
	l := &link{hub: h, to: to, woken: make(chan struct{}, 1), dialed: make(chan struct{})}
	l.ctx, l.cancel = context.WithCancel(h.Running)
	return l
}

func (l *link) wake() {
	select {
	case l.woken <- struct{}{}:
	default:
	}
}

// run dials, sends packets until the link is retired, and closes the connection. If the connection
// fails, the queued packets are lost.
func (l *link) run() {
	all := &l.hub.links
	defer l.cancel()
	defer all.end(l)
	ctx, cancel := context.WithTimeout(l.ctx, HandshakeTimeout)
	conn, reply, err := l.hub.connect(ctx, l.to, KindPackets)
	cancel()
	all.mu.Lock()
	l.conn = conn
	l.process = reply.Process
	l.err = err
	retired := l.retired
	all.mu.Unlock()
	close(l.dialed)
	if err != nil {
		if !retired {
			wait.Sleep(l.ctx, redialDelay)
		}
		return
	}
	defer conn.Close()
	defer context.AfterFunc(l.ctx, func() { conn.Close() })()
	l.hub.Go(l.receiptLoop)
	if l.sendLoop(time.Now().Add(time.Duration(reply.Seconds)*time.Second)) == nil {
		l.busy.Close()
		select {
		case <-l.busy.Empty():
		case <-l.ctx.Done():
		case <-time.After(Grace):
		}
	}
}

// sendLoop sends the queued packets. It retires the link at deadline or after IdleTimeout, and
// returns nil once a retired link has sent everything.
func (l *link) sendLoop(deadline time.Time) error {
	timer := time.NewTimer(IdleTimeout)
	defer timer.Stop()
	for {
		timer.Reset(min(IdleTimeout, time.Until(deadline)))
		over := false
		select {
		case <-l.woken:
		case <-timer.C:
			over = true
		case <-l.ctx.Done():
			return l.ctx.Err()
		}
		packets, last := l.hub.links.take(l, over)
		if last && len(packets) == 0 {
			return nil
		}
		// Even without packets, send asks for a receipt. So opening a QUIC stream (Borrow) also
		// detects a dead connection.
		if err := l.send(packets); err != nil || last {
			return err
		}
	}
}

// send writes each packet with a two-byte length prefix, or as a QUIC datagram if it fits into one.
// After each batch it writes the length 0, which the other end answers with a one-byte receipt.
func (l *link) send(packets [][]byte) error {
	datagrams, _ := l.conn.(interface{ SendDatagram([]byte) error })
	for {
		l.expectReceipt() // before the write, so that the receipt timeout can end a blocked write
		var b []byte
		for size := 0; len(packets) > 0 && size < receiptBytes; packets = packets[1:] {
			p := packets[0]
			size += len(p)
			if datagrams == nil || datagrams.SendDatagram(p) != nil {
				b = append(binary.BigEndian.AppendUint16(b, uint16(len(p))), p...)
			}
		}
		if _, err := l.conn.Write(append(b, 0, 0)); err != nil || len(packets) == 0 {
			return err
		}
	}
}

func (l *link) expectReceipt() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.missing++
	if l.missing == 1 {
		l.busy.Enter()
		l.conn.SetReadDeadline(time.Now().Add(receiptTimeout))
	}
}

// receiptLoop reads receipts. It ends the link if the connection closes, or if a receipt is late or
// unexpected.
func (l *link) receiptLoop() {
	defer l.cancel()
	b := make([]byte, 16)
	for {
		n, err := l.conn.Read(b)
		if err != nil {
			return
		}
		if n > 0 && !l.countReceipts(n) {
			return
		}
	}
}

func (l *link) countReceipts(n int) (expected bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	deadline := time.Now().Add(receiptTimeout)
	l.missing -= n
	if l.missing == 0 {
		l.busy.Leave()
		deadline = time.Time{}
	}
	l.conn.SetReadDeadline(deadline)
	return l.missing >= 0
}
