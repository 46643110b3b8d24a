package core

import (
	"cmp"
	"math"
	"slices"
)

// window remembers which messages have been seen, so that each is delivered and gossiped only once.
// A message is too old only if the window has forgotten one of the same or a later time. So no
// message is lost when the clock jumps, after a partition or a forged time.
//
//	── ignored ──┼── too old ──┼── seen, or new ──┼── new ──►  Lamport time
//	           start         floor              clock
type window struct {
	clock        clock
	size         int // EventBuffer or QueryBuffer
	start, floor uint64
	seen         []messageKey // sorted by time and id
	swept        uint64       // the clock at the last call of shrink

	missed          uint64 // Lamport times given up without a message since the last shrink
	counted         uint64 // the first time not yet checked for missed; 0 until one is known
	first, distinct uint64 // the lowest time seen, and the number of different times seen
}

// messageKey identifies a message. id is the ID of a query, or a hash of an event.
type messageKey struct {
	time, id uint64
	pulled   bool // so far, the message has arrived only by push/pull
}

const (
	// DefaultBuffer is the default size of a window. If the program sets a smaller size, messages
	// that are more than size behind the clock are dropped.
	DefaultBuffer = 512

	// In a burst a window grows to burstFactor times its size: by default 16,384 messages in 256
	// KB.
	burstFactor = 32
)

// add records a message, whose time the clock must already have witnessed. fresh means that the
// message is new, and passOn that gossip has brought it for the first time. If neither fresh nor
// tooOld is set, it is a duplicate or is below start.
func (w *window) add(s messageKey) (fresh, passOn, tooOld bool) {
	i, seen := slices.BinarySearchFunc(w.seen, s, func(a, b messageKey) int {
		return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.id, b.id))
	})
	if seen && w.seen[i].pulled && !s.pulled {
		w.seen[i].pulled = false
		return false, true, false
	}
	if seen || s.time < w.start {
		return false, false, false
	}
	lateForSmallBuffer := w.size < DefaultBuffer && s.time+uint64(w.size) < uint64(w.clock)
	if s.time < w.floor || lateForSmallBuffer {
		return false, false, true
	}
	if w.distinct == 0 || s.time < w.first {
		w.first = s.time
	}
	sameAsPrevious := i > 0 && w.seen[i-1].time == s.time
	sameAsNext := i < len(w.seen) && w.seen[i].time == s.time
	if !sameAsPrevious && !sameAsNext {
		w.distinct++
	}
	w.seen = slices.Insert(w.seen, i, s)
	if (len(w.seen)-1)/burstFactor >= max(w.size, DefaultBuffer) {
		w.forgetOldest()
	}
	return true, !s.pulled, false
}

func (w *window) forgetOldest() {
	oldest := w.seen[0].time
	w.countMissed(oldest)
	w.countFrom(oldest + 1)
	w.floor = oldest + 1
	w.seen = w.seen[1:]
}

// countMissed adds the uncounted times below end to missed. end must not exceed the time of the
// oldest remembered message.
func (w *window) countMissed(end uint64) {
	if w.counted > 0 {
		w.missed += end - min(end, max(w.counted, w.start))
		w.countFrom(end)
	}
}

func (w *window) countFrom(time uint64) { w.counted = max(w.counted, time) }

func (w *window) ignoreBefore(time uint64) { w.start = max(w.start, time) }

// shrink forgets the messages that were more than size behind the clock at the last call. It
// returns and resets w.missed.
func (w *window) shrink() (missed int) {
	for len(w.seen) > w.size && w.seen[0].time+uint64(w.size) < w.swept {
		w.forgetOldest()
	}
	if len(w.seen) > 0 && w.seen[0].time+uint64(w.size) <= w.swept {
		w.countMissed(w.seen[0].time) // a push/pull no longer carries such old events
	}
	w.seen = slices.Clone(w.seen)
	w.swept = uint64(w.clock)
	missed = int(min(w.missed, math.MaxInt32))
	w.missed = 0
	return missed
}

// gaps returns the number of Lamport times, since the first message, for which none has arrived.
// Each represents a message that is still under way, or was missed.
func (w *window) gaps() uint64 {
	if w.distinct == 0 {
		return 0
	}
	return uint64(w.clock) - w.first - w.distinct
}
