package inbox

import (
	"time"

	"github.com/swimguard/memberlist/internal/wait"
)

// heldCalls has the calls of the program that a layer.PacketLayer holds. While they are few, they
// keep their places among the user messages. But a layer may hold calls for minutes, so beyond
// maxInOrder the calls take turns with batches of messages. A call never overtakes a message.
//
// A turn is one call while nothing is lost, because the layer has more room than the message queue.
// If that queue overflows anyway, or over maxHeld calls wait, a turn is as long as the batch was.
type heldCalls struct {
	queue wait.Queue[hold]
	count int // of all holds

	batchBegan time.Time // zero unless a batch that may have overtaken calls is being delivered
	dropped    uint64    // messageQueue.dropped at batchBegan
	turnEnds   time.Time // until then no message overtakes a call
}

const (
	maxInOrder = 32

	// maxHeld is the backlog at which package broadcast slows its senders down.
	maxHeld = 8000

	// maxTurn keeps one NotifyMsg that has blocked from delaying the messages for as long again.
	maxTurn = time.Second
)

// hold is the calls that one message has caused.
type hold struct {
	calls  int
	behind uint64 // how many user messages were queued before
	after  uint64 // number of the event that must be delivered first
}

// Hold queues the calls that a layer.PacketLayer holds. They do not count towards
// Config.HandoffQueueDepth, because the layer bounds them. held must be positive.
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

// pushHold needs the lock of the message queue.
func (b *Inbox) pushHold(held int) {
	q := &b.messages
	after := b.events.progress.Last()
	if !q.stopped {
		q.held.queue.Push(hold{calls: held, behind: q.taken + uint64(q.queue.Len()), after: after})
		q.held.count += held
		q.progress.Push(held)
	}
}

// beginTurn follows the delivery of a batch. If that has kept calls waiting, their turn begins.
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

// mayBeOvertaken reports whether many calls are held, and their turn is over.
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

// isDue reports whether a call waits, and all messages before it are among the taken ones.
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
