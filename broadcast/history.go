package broadcast

import (
	"maps"
	"slices"
	"time"
)

// history knows which records have arrived, and which messages should have.
type history struct {
	began   time.Time
	members int
	senders map[sender]*window
}

const (
	// spareSenders is how many senders are remembered beyond two for each member. The one that was silent longest goes.
	spareSenders = 256

	// windowSize is by how many records of its sender a copy may be overtaken. A later one is dropped.
	windowSize = 4096

	// patience is how long a message may take after a record that points to it.
	patience = 2 * time.Second

	// maxAwaited bounds the messages of one sender that are waited for. One more counts as missed at once.
	maxAwaited = 128
)

// window has the last records of one sender.
type window struct {
	highest  uint64
	seen     [windowSize / 64]uint64 // a bit for each number, modulo windowSize
	used     time.Time
	awaited  map[uint64]time.Time // until when
	overflow bool
	reported uint64 // the highest number that has counted as missed, so that marks do not repeat it
}

func newHistory(now time.Time) history { return history{began: now, senders: map[sender]*window{}} }

func (w *window) bit(number uint64) (word *uint64, mask uint64) {
	return &w.seen[number%windowSize/64], 1 << (number % 64)
}

// hasPassed reports whether a record is too old to tell if it has arrived.
func (w *window) hasPassed(number uint64) bool { return number+windowSize <= w.highest }

func (w *window) has(number uint64) bool {
	word, mask := w.bit(number)
	return !w.hasPassed(number) && number <= w.highest && *word&mask != 0
}

func (w *window) add(number uint64) {
	for n := number; n > w.highest && n+windowSize > number; n-- {
		word, mask := w.bit(n)
		*word &^= mask
	}
	w.highest = max(w.highest, number)
	word, mask := w.bit(number)
	*word |= mask
	delete(w.awaited, number)
}

// note reports whether a record is new, and whether it points to a message that is now awaited.
func (h *history) note(now time.Time, r record) (isNew, awaits bool) {
	w := h.windowOf(r.sender)
	w.used = now
	if w.hasPassed(r.number) || w.has(r.number) {
		return false, false
	}
	if r.kind != kindMark || r.hops > 0 { // see greeting
		w.add(r.number)
	}
	_, known := w.awaited[r.previous]
	if known || r.previous == 0 || r.previous == w.reported || w.has(r.previous) || r.previousAge > now.Sub(h.began) {
		return true, false
	}
	if len(w.awaited) == maxAwaited {
		w.overflow = true
	} else {
		w.awaited[r.previous] = now.Add(patience)
	}
	return true, true
}

func (h *history) windowOf(s sender) *window {
	if w := h.senders[s]; w != nil {
		return w
	}
	if len(h.senders) >= spareSenders+2*h.members {
		byUse := func(a, b sender) int { return h.senders[a].used.Compare(h.senders[b].used) }
		delete(h.senders, slices.MinFunc(slices.Collect(maps.Keys(h.senders)), byUse))
	}
	h.senders[s] = &window{awaited: map[uint64]time.Time{}}
	return h.senders[s]
}

// expire returns the names of the senders whose messages are overdue. more says that others are still awaited.
func (h *history) expire(now time.Time) (names []string, more bool) {
	for s, w := range h.senders {
		missed := w.overflow
		for number, until := range w.awaited {
			if !until.After(now) {
				delete(w.awaited, number)
				missed, w.reported = true, max(w.reported, number)
			}
		}
		if missed {
			names = append(names, s.name)
		}
		w.overflow = false
		more = more || len(w.awaited) > 0
	}
	return names, more
}
