package broadcast

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
)

// ErrQueueFull says that messages are sent faster than the cluster can carry them. Try again later.
var ErrQueueFull = errors.New("broadcast: the queue is full")

// Options has the program's functions. Each may be nil, and may call any method. Like delegates,
// they may be called before Create has returned, and at the same time as each other.
type Options struct {
	// Receive gets a message of another member, and may keep it. The calls come one at a time, and
	// a slow one also delays Delegate.NotifyMsg. Further messages wait in Stats.Backlog. A long
	// backlog slows down all senders, and a full one causes Missed, so return quickly.
	Receive func(from string, msg []byte)

	// Missed reports that one or more messages of the member from are lost for good, after a pause
	// or partition, heavy packet loss or a slow Receive. It cannot say which ones, so discard or
	// reload all that they could have changed: a cache clears itself, and drops the loads in
	// progress. Calls of Missed come one at a time and may block, while Receive goes on.
	//
	// Only messages sent after this node's Create count. After an outage, the call comes within 30
	// s of when the members reach each other again, even if the sender has stopped. None comes
	// during the outage, so let cached entries expire too.
	Missed func(from string)
}

// Bus is a member that sends and receives broadcasts. It ends with the Shutdown of its Memberlist.
// All methods may be called from any goroutine.
type Bus struct {
	list    *memberlist.Memberlist
	options Options

	input, missed chan struct{} // wake sendLoop and missLoop
	counted       chan struct{} // wakes reportLoop
	ended         chan struct{} // closed after Shutdown
	receiving     chan struct{} // a lock that is held during a call of Receive
	hasEvent      atomic.Bool   // a member has changed since sendLoop last read the list

	mu      sync.Mutex // no other lock is taken while it is held
	core    core
	writes  writes
	backlog backlog
	refuses bool // Shutdown sends the last messages, and Send fails
}

// Stats are the counters of a Bus. Sent, Received, Repaired, Missed, Refused, Queued and Backlog
// are also metrics of the node, such as memberlist.broadcast.sent.
type Stats struct {
	Sent, Received uint64 // messages; Received includes those that wait in the Backlog, or found it full
	Missed         uint64 // calls of Options.Missed, counted even if it is nil
	Malformed      uint64 // packets that could not be decoded to their end
	NotForwarded   uint64 // messages of others that found the queue full
	NotWritten     uint64 // packets that the transport refused or was too slow for, or whose TCP connection failed
	Repaired       uint64 // received messages that this node had to ask for, without those that a lossy sender repeated by itself
	Refused        uint64 // calls of Send that returned ErrQueueFull
	NotAnswered    uint64 // requests and offers of a repair that came from no member, or too often
	Queued         int    // bytes that wait to be sent or forwarded now
	Backlog        int    // messages that wait for Options.Receive now
}

// Create starts a node, as [memberlist.Create] does, and has the same errors.
//
// It wraps conf.Delegate, which goes on working: metadata, shared state, direct messages and
// broadcasts of its own. If there is no Delegate, an idle node polls nothing. Set conf.NoBroadcasts
// for the same saving if your Delegate has no use for GetBroadcasts. The node goes on reading conf:
// while it runs, do not replace conf.Delegate, and give another node a Config of its own.
func Create(conf *memberlist.Config, o Options) (*Bus, error) {
	if conf == nil {
		return nil, errors.New("broadcast: the Config is nil")
	}
	b := &Bus{
		options:   o,
		input:     make(chan struct{}, 1),
		missed:    make(chan struct{}, 1),
		counted:   make(chan struct{}, 1),
		ended:     make(chan struct{}),
		receiving: make(chan struct{}, 1),
		core:      newCore(time.Now(), sender{name: conf.Name, session: rand.Uint64()}, rand.IntN),
	}
	given := conf.Delegate
	conf.Delegate = wrap(given, b)
	list, err := memberlist.Create(conf)
	if err != nil {
		conf.Delegate = given
		return nil, err
	}
	name := list.LocalNode().Name
	isForeign := layer.Of(list).HasForeignTransport()
	b.mu.Lock()
	b.list = list
	b.core.own.name = name
	b.core.room = roomFor(conf)
	b.core.foreignTransport = isForeign
	b.mu.Unlock()
	_, events := list.Subscribe(context.Background())
	layer.Of(list).Meter.HasBus.Store(true)
	// These goroutines end after Shutdown.
	go b.memberLoop(events)
	go b.sendLoop()
	go b.missLoop()
	go b.reportLoop(layer.Of(list).Meter)
	return b, nil
}

// roomFor returns how many bytes of records fit into a packet, even with a tunnel's small MTU.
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

// MaxSize returns the length of the longest message: 1,124 bytes less this node's name and the
// label, or less with a small UDPBufferSize.
func (b *Bus) MaxSize() int { return b.core.room - recordOverhead - len(b.core.own.name) }

// Send queues a copy of msg for all other members, and never waits. The sender's own Receive is not
// called. A node that is alone keeps the message for a minute, and tries to reach the members that
// it has declared dead. If no member gets the message in that time, those that the node joins later
// count it as missed.
//
// After an error nothing is sent. If it matches [ErrQueueFull], try again later. If it matches
// [memberlist.ErrMessageTooLarge], msg is longer than [Bus.MaxSize]: send a key by which the
// members fetch the data. After Shutdown the error is [memberlist.ErrShutdown].
func (b *Bus) Send(msg []byte) error {
	if len(msg) > b.MaxSize() {
		return fmt.Errorf("%w: a broadcast of %d bytes, and the limit is %d", memberlist.ErrMessageTooLarge, len(msg), b.MaxSize())
	}
	if b.isShutDown() {
		return memberlist.ErrShutdown
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refuses {
		return memberlist.ErrShutdown
	}
	if !b.core.send(time.Now(), msg) {
		wake(b.counted)
		return ErrQueueFull
	}
	wake(b.input)
	return nil
}

// isShutDown reports whether Shutdown was called. It does not use b.ended, which is closed only
// shortly after Shutdown returns.
func (b *Bus) isShutDown() bool { return layer.Of(b.list).IsShutDown() }

// drainHasBegun reports whether Shutdown was called, even if it still delivers the last messages.
// Unlike isShutDown, it may be called before Create has returned.
func (b *Bus) drainHasBegun() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.list != nil && layer.Of(b.list).DrainHasBegun()
}

// Stats returns the counters.
func (b *Bus) Stats() Stats {
	b.mu.Lock()
	defer b.mu.Unlock()
	stats := b.core.stats
	stats.Queued = b.core.outbox.waiting.all
	stats.Backlog = len(b.backlog.records)
	return stats
}

func wake(loop chan<- struct{}) {
	select {
	case loop <- struct{}{}:
	default:
	}
}
