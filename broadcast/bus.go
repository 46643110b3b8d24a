package broadcast

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
)

// ErrQueueFull says that messages are sent faster than the cluster can carry them. Try again later.
var ErrQueueFull = errors.New("broadcast: the queue is full")

// Options has the program's functions. Each may be nil, and may call any method. Like delegates, they may be called
// before Create has returned, and at the same time as each other.
type Options struct {
	// Receive gets a message of another member, and may keep it. It runs where Delegate.NotifyMsg does, so while it
	// blocks, further messages wait and are then dropped.
	Receive func(from string, msg []byte)

	// Missed says that this node has missed at least one message of the member from. Only messages sent after this node's
	// Create count. The call comes about two seconds after a later message, or within 30 s after the end of an outage,
	// unless the sender has stopped by then. A message that is very late counts as missed, and may still arrive. If this
	// node stays a member but takes no packets for minutes, because UDP or Receive is blocked, the call comes later: up to
	// an hour after the message, or with the sender's next one.
	Missed func(from string)
}

// Bus is a member that sends and receives broadcasts. It ends with the Shutdown of its Memberlist. All methods may be
// called from any goroutine.
type Bus struct {
	list    *memberlist.Memberlist
	options Options
	room    int // for the records of a packet

	queued, awaited chan struct{} // wake sendLoop and missLoop
	ended           chan struct{} // closed after Shutdown

	mu      sync.Mutex // leaf
	own     numbering
	history history
	outbox  outbox
	stats   Stats
}

// Stats are the counters of a Bus.
type Stats struct {
	Sent, Received uint64 // messages
	Missed         uint64 // calls of Options.Missed, counted even if it is nil
	Malformed      uint64 // packets that could not be decoded to their end
	NotForwarded   uint64 // messages of others that found the queue full
	NotWritten     uint64 // packets that the transport refused, or was too slow for
}

// Create starts a node, as [memberlist.Create] does, and has the same errors.
//
// It wraps conf.Delegate, which goes on working: metadata, shared state, direct messages and broadcasts of its own. If
// there is no Delegate, an idle node polls nothing. Set conf.NoBroadcasts for the same saving if your
// Delegate has no use for GetBroadcasts. The node goes on reading conf: while it runs, do not replace conf.Delegate, and
// give another node a Config of its own.
func Create(conf *memberlist.Config, o Options) (*Bus, error) {
	if conf == nil {
		return nil, errors.New("broadcast: the Config is nil")
	}
	b := &Bus{
		options: o,
		queued:  make(chan struct{}, 1), awaited: make(chan struct{}, 1), ended: make(chan struct{}),
		own: numbering{sender: sender{name: conf.Name, session: rand.Uint64()}}, history: newHistory(time.Now()),
	}
	given := conf.Delegate
	conf.Delegate = wrap(given, b)
	list, err := memberlist.Create(conf)
	if err != nil {
		conf.Delegate = given
		return nil, err
	}
	name := list.LocalNode().Name
	b.mu.Lock()
	b.list, b.own.name, b.room = list, name, roomFor(conf)
	b.mu.Unlock()
	_, events := list.Subscribe(context.Background())
	// These goroutines end after Shutdown.
	go b.memberLoop(events)
	go b.sendLoop()
	go b.missLoop()
	return b, nil
}

// roomFor returns how many bytes of records fit into a packet, also through a tunnel.
func roomFor(conf *memberlist.Config) int {
	const envelope = 100 // encryption and checksum
	size := maxPacket
	if conf.UDPBufferSize > 0 {
		size = min(size, conf.UDPBufferSize-envelope)
	}
	return size - len(conf.Label) - len(magic)
}

// Memberlist returns the node, for Join, Leave, Shutdown and all else.
func (b *Bus) Memberlist() *memberlist.Memberlist { return b.list }

// MaxSize returns the length of the longest message: 1,124 bytes less this node's name and the label, or less with a
// small UDPBufferSize.
func (b *Bus) MaxSize() int { return b.room - recordOverhead - len(b.own.name) }

// Send queues a copy of msg for all other members, and never waits. The sender's own Receive is not called. A node that
// is alone reaches nobody, and the members that it joins later count the message as missed.
//
// The error matches ErrQueueFull, memberlist.ErrMessageTooLarge or memberlist.ErrShutdown, and then nothing is sent.
func (b *Bus) Send(msg []byte) error {
	if len(msg) > b.MaxSize() {
		return fmt.Errorf("%w: a broadcast of %d bytes, and the limit is %d", memberlist.ErrMessageTooLarge, len(msg), b.MaxSize())
	}
	if b.isShutDown() {
		return memberlist.ErrShutdown
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.outbox.bytes >= ownBacklog {
		return ErrQueueFull
	}
	b.outbox.push(b.own.message(time.Now(), msg).encode())
	b.stats.Sent++
	wake(b.queued)
	return nil
}

// isShutDown asks the node, because ended is closed a moment after Shutdown has returned.
func (b *Bus) isShutDown() bool {
	for _, err := range b.list.FollowMembers(context.Background()) {
		return err != nil
	}
	return true
}

// Flush waits until the messages of all earlier calls of Send have been given to the transport. Call it before Leave
// or Shutdown. The error is the cause of ctx, or memberlist.ErrShutdown.
func (b *Bus) Flush(ctx context.Context) error {
	b.mu.Lock()
	last := b.outbox.pushed
	b.mu.Unlock()
	for !b.hasWritten(last) {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-b.ended:
			return memberlist.ErrShutdown
		case <-time.After(fullPause):
		}
	}
	if b.isShutDown() { // then the writes may have failed
		return memberlist.ErrShutdown
	}
	return nil
}

func (b *Bus) hasWritten(records uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.outbox.hasWritten(records)
}

// Stats returns the counters.
func (b *Bus) Stats() Stats {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.stats
}

func wake(loop chan<- struct{}) {
	select {
	case loop <- struct{}{}:
	default:
	}
}
