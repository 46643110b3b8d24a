package inbox

import (
	"github.com/swimguard/memberlist/internal/peek"
	"github.com/swimguard/memberlist/internal/wait"
)

// heldCalls has the calls of the program that a peek.PacketLayer holds. While they are few, they
// keep their places among the user messages. But a layer may hold calls for minutes, so beyond
// maxInOrder one call takes turns with a batch of messages. A call never overtakes a message.
type heldCalls struct {
	queue wait.Queue[hold]
	count peek.Held // of all holds
}

const maxInOrder = 32

// hold is the calls that one message has caused.
type hold struct {
	calls  peek.Held
	behind uint64 // how many user messages were queued before
	after  uint64 // number of the event that must be delivered first
}

// Hold queues the calls that a peek.PacketLayer holds. They do not count towards
// Config.HandoffQueueDepth, because the layer bounds them. held must be positive.
func (b *Inbox) Hold(held peek.Held) {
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
func (b *Inbox) pushHold(held peek.Held) {
	q, after := &b.messages, b.events.progress.Last()
	if !q.stopped {
		q.held.queue.Push(hold{calls: held, behind: q.taken + uint64(q.queue.Len()), after: after})
		q.held.count += held
		q.progress.Push(int(held))
	}
}

// messageIsNext reports whether a message waits, and goes before the next held call. A message
// that waits for an event overtakes no call, because that event may wait for the calls.
func (q *messageQueue) messageIsNext(events *wait.Progress) bool {
	if q.queue.Len() == 0 {
		return false
	}
	mayOvertake := q.held.count > maxInOrder && events.IsDone(q.queue.First().after)
	return mayOvertake || !q.held.isDue(q.taken)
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
