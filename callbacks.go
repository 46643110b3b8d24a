package memberlist

import (
	"bytes"
	"crypto/sha256"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/wire"
)

// The methods of Memberlist in this file call the program's code. They read the delegate
// from the Config at each call, and call nothing once Shutdown has begun. The caller must
// hold no lock except packetReader.turn.

const (
	// shutdownGrace is how long Shutdown waits for the program's code that is running:
	// callbacks, and writes of a custom transport. Most of them return within this time.
	// Shutdown does not wait for one that blocks longer, because it may be the caller of
	// Shutdown.
	shutdownGrace = 10 * time.Millisecond

	// loopsGrace is how long Shutdown waits for the loops while a callback runs. A callback
	// may hold up a loop for ever, for example if it needs a lock that the caller of Shutdown holds.
	loopsGrace = 100 * time.Millisecond

	// slowQuery is how long AckPayload, GetBroadcasts, SelectNodes and Zone may take. Slower
	// calls are logged and counted, because packets or timers wait for them. On a busy host
	// a call that does nothing may take tens of milliseconds.
	slowQuery = 100 * time.Millisecond
)

func (m *Memberlist) nodeMeta() ([]byte, error) {
	d := m.config.Delegate
	if d == nil {
		return nil, nil
	}
	call, ok := m.enterCall("NodeMeta", "", time.Now())
	if !ok {
		return nil, nil
	}
	defer m.leaveCall(call)
	meta := d.NodeMeta(MetaMaxSize)
	if len(meta) > MetaMaxSize {
		return nil, metaTooLarge(len(meta))
	}
	return bytes.Clone(meta), nil
}

// appendAckPayload appends what the PingDelegate adds to an ack. It copies the bytes at
// once, because the program may use their memory again.
func (m *Memberlist) appendAckPayload(dst []byte) []byte {
	d := m.config.Ping
	if d == nil {
		return dst
	}
	began := time.Now()
	call, ok := m.enterCall("AckPayload", "", began)
	if !ok {
		return dst
	}
	defer m.leaveCall(call)
	defer m.reportSlow("AckPayload", 1, began)
	return append(dst, d.AckPayload()...)
}

// userBroadcasts returns user messages to fill a packet. They belong to the program.
func (m *Memberlist) userBroadcasts(room int, watch *stopwatch) [][]byte {
	d := m.config.Delegate
	if d == nil || room <= userOverhead {
		return nil
	}
	watch.start()
	call, ok := m.enterCall("GetBroadcasts", "", watch.began)
	if !ok {
		return nil
	}
	defer m.leaveCall(call)
	msgs := d.GetBroadcasts(userOverhead, room)
	if !watch.together {
		m.reportSlow("GetBroadcasts", 1, watch.began)
	}
	return msgs
}

// userOverhead is how many bytes a user message takes in a packet besides its own: two
// for its length and one for its type.
const userOverhead = 3

// stopwatch times the calls of GetBroadcasts in one step. Reading the clock takes a tenth
// of the time of a ping, so the stopwatch reads it as seldom as possible.
type stopwatch struct {
	began    time.Time // when the call began; for the first packet, when the step began
	stale    bool      // a packet was sent since began, so the next call must set it
	together bool      // the step only queues packets, so all its calls are timed as one
	calls    int
}

func (w *stopwatch) start() {
	w.calls++
	if w.stale && !w.together {
		w.began, w.stale = time.Now(), false
	}
}

// reportSlow logs and counts calls that together took longer than slowQuery.
func (m *Memberlist) reportSlow(name string, times int, began time.Time) {
	took := time.Since(began)
	if took <= slowQuery {
		return
	}
	m.slowQueries.Add(1)
	m.meter.Report(meter.SlowCallback, 1)
	m.log.Write(logs.SlowCallback, name, took, times)
}

// localState returns the user state for a push/pull. It is a copy, because the program may
// use the memory again before the state has been sent.
func (m *Memberlist) localState(join bool) []byte {
	d := m.config.Delegate
	if d == nil {
		return nil
	}
	call, ok := m.enterCall("LocalState", "", time.Now())
	if !ok {
		return nil
	}
	defer m.leaveCall(call)
	return bytes.Clone(d.LocalState(join))
}

// stateDigest returns the digest of the user state, or nil if the Delegate has none.
func (m *Memberlist) stateDigest() []byte {
	d, ok := m.config.Delegate.(StateDigester)
	if !ok {
		return nil
	}
	call, ok := m.enterCall("StateDigest", "", time.Now())
	if !ok {
		return nil
	}
	defer m.leaveCall(call)
	switch digest := d.StateDigest(); {
	case len(digest) == 0:
		return nil
	case len(digest) > wire.MaxDigest:
		return new(sha256.Sum256(digest))[:]
	default:
		return bytes.Clone(digest)
	}
}

func (m *Memberlist) mergeRemoteState(buf []byte, join bool) {
	d := m.config.Delegate
	if d == nil || len(buf) == 0 {
		return
	}
	call, ok := m.enterCall("MergeRemoteState", "", time.Now())
	if !ok {
		return
	}
	defer m.leaveCall(call)
	d.MergeRemoteState(buf, join)
}

func (m *Memberlist) notifyMsg(msg []byte) {
	d := m.config.Delegate
	if d == nil {
		return
	}
	call, ok := m.enterCall("NotifyMsg", "", time.Now())
	if !ok {
		return
	}
	defer m.leaveCall(call)
	d.NotifyMsg(msg)
}

// notifyAlive asks d whether to accept n, which must be a copy, because d may keep it.
func (m *Memberlist) notifyAlive(d AliveDelegate, n *Node) error {
	call, ok := m.enterCall("NotifyAlive", n.Name, time.Now())
	if !ok {
		return ErrShutdown
	}
	defer m.leaveCall(call)
	return d.NotifyAlive(n)
}

// notifyMerge asks the MergeDelegate. The delegate may keep the nodes, so nodes must
// return copies.
func (m *Memberlist) notifyMerge(nodes func() []*Node) error {
	d := m.config.Merge
	if d == nil {
		return nil
	}
	call, ok := m.enterCall("NotifyMerge", "", time.Now())
	if !ok {
		return ErrShutdown
	}
	defer m.leaveCall(call)
	if err := d.NotifyMerge(nodes()); err != nil {
		return mergeRejected(err)
	}
	return nil
}
