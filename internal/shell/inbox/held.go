package inbox

import (
	"time"

	"github.com/swimguard/memberlist/internal/wait"
)

// A layer.PacketLayer, such as package broadcast, takes user messages as they arrive, and defers
// (holds) its calls of the program. heldCalls queues these calls among the ordinary user messages.
// Up to maxInOrder calls keep their order. More may be minutes of work, so they alternate with
// batches of messages. A call never overtakes a message.
//
// Normally just one call runs between two batches, because the layer has more room than the message
// queue. If that queue overflows anyway, or more than maxHeld calls wait, the calls get as much
// time as the last batch took.
type heldCalls struct {
	queue wait.Queue[hold]
	count int // total number of calls in queue

	batchBegan time.Time // start of the current batch if it may overtake calls, or zero
	dropped    uint64    // messageQueue.dropped at batchBegan
	turnEnds   time.Time // until this time no message overtakes a call
}

const (
	maxInOrder = 32

	// maxHeld is the backlog at which package broadcast slows its senders down.
	maxHeld = 8000

	// maxTurn limits the time that the calls get after a batch. Without it, one blocked NotifyMsg
	// would delay the next messages for as long again.
	maxTurn = time.Second
)

// hold represents the calls that the layer has deferred for one message.
type hold struct {
	calls  int
	behind uint64 // number of user messages that were queued before it
	after  uint64 // number of the event that must be delivered first
}

// Hold queues a positive number of calls that a layer.PacketLayer has deferred. They do not count
// towards Config.HandoffQueueDepth, because the layer bounds them.
func (b *Inbox) Hold(held int) {
	b.messages.mu.Lock()
	b.pushHold(held)
	b.unlockAndDeliver()
}

// release lets the layer make one call, and queues another one if the layer asks for that. Only
// messageLoop calls release, so no loop has to be started.
func (b *Inbox) release() {
	if more := b.program.Release(); more {
		b.messages.mu.Lock()
		defer b.messages.mu.Unlock()
		b.pushHold(1)
	}
}

// pushHold queues held calls. The caller must hold b.messages.mu.
func (b *Inbox) pushHold(held int) {
	q := &b.messages
	after := b.events.progress.Last()
	if !q.stopped {
		q.held.queue.Push(hold{calls: held, behind: q.taken + uint64(q.queue.Len()), after: after})
		q.held.count += held
		q.progress.Push(held)
	}
}

// beginTurn is called after each batch of messages. It reports whether a held call must go next,
// because the batch may have overtaken it.
func (h *heldCalls) beginTurn(dropped uint64) (begun bool) {
	if h.batchBegan.IsZero() {
		return false
	}
	if dropped > h.dropped || h.count > maxHeld {
		h.turnEnds = time.Now().Add(min(time.Since(h.batchBegan), maxTurn))
	}
	h.batchBegan = time.Time{}
	return true
}

// mayBeOvertaken reports whether messages may overtake the held calls: more than maxInOrder are
// held, and turnEnds has passed.
func (h *heldCalls) mayBeOvertaken() bool {
	return h.count > maxInOrder && !time.Now().Before(h.turnEnds)
}

// messageIsNext reports whether a message waits, and goes before the next held call. A message
// that waits for an event overtakes no call, because that event may wait for the calls.
func (q *messageQueue) messageIsNext(events *wait.Progress, mayOvertake bool) bool {
	if q.queue.Len() == 0 {
		return false
	}
	overtakes := mayOvertake && events.IsDone(q.queue.First().after)
	return overtakes || !q.held.isDue(q.taken)
}

// isDue reports whether a call waits, and all messages before it have left the queue. taken is the
// number of messages that have left it.
func (h *heldCalls) isDue(taken uint64) bool {
	return h.count > 0 && h.queue.First().behind <= taken
}

// pop removes the oldest call, which must exist.
func (h *heldCalls) pop() queuedMessage {
	first := h.queue.First()
	call := queuedMessage{after: first.after, isHeld: true}
	h.count--
	first.calls--
	if first.calls == 0 {
		h.queue.Pop()
	}
	return call
}
