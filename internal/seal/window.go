package seal

// windowLen is by how many sequence numbers a packet may arrive out of order. A sender numbers its
// packets to all recipients together, so one message to each of 1,000 members uses most of the
// window.
const windowLen = 1024

// window remembers which of the last windowLen sequence numbers have arrived.
type window struct {
	top  uint32                 // the highest number that has arrived
	seen [windowLen / 64]uint64 // one bit per number, at seq % windowLen
}

func (w *window) isNewest(seq uint32) bool { return int32(seq-w.top) > 0 }

// admit reports whether seq arrives for the first time, and remembers it.
func (w *window) admit(seq uint32) bool {
	switch ahead := int32(seq - w.top); {
	case ahead <= -windowLen:
		return false
	case ahead >= windowLen:
		*w = window{top: seq}
	}
	for w.isNewest(seq) {
		w.top++
		word, bit := w.position(w.top)
		*word &^= bit
	}
	word, bit := w.position(seq)
	first := *word&bit == 0
	*word |= bit
	return first
}

// restart makes seq the highest number, and marks it and all lower numbers as seen.
func (w *window) restart(seq uint32) {
	w.top = seq
	for i := range w.seen {
		w.seen[i] = ^uint64(0)
	}
}

func (w *window) position(seq uint32) (word *uint64, bit uint64) {
	return &w.seen[seq%windowLen/64], 1 << (seq % 64)
}
