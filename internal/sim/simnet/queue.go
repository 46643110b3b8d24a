package simnet

// body holds the data of an event. Its index in queue.bodies is called its slot. Slots are reused
// together with their payload buffers, so that a running simulation allocates nothing.
type body struct {
	payload    []byte
	id         uint64
	node       int32 // where the event happens
	from       int32
	address    uint32 // packets: node's address when the packet was sent
	generation uint32 // streams: node's generation when the message was sent
	size       int32  // streams: bytes of the message
	deadline   int64  // streams: the deadline; Wake: when it was due
	kind       Kind
	late       bool // the delay of Slow has been added already
	opens      bool // streams: this message opens the stream
	refused    bool // becomes Event.Refused
}

// key is the entry of an event in the heap. Keys are sorted by time and then by the order in which
// they were scheduled. The low slotBits bits of order are the slot of the body, and the bits above
// them are a sequence number.
type key struct {
	at    int64
	order uint64
}

const (
	slotBits = 24
	// maxPending is how many events can be pending at once. They take 1.5 GB without
	// their payloads. Further packets are lost and counted in Stats.Overflow.
	maxPending = 1<<slotBits - 1
)

func (k key) slot() int32 { return int32(k.order & maxPending) }

func (k key) before(o key) bool { return k.at < o.at || (k.at == o.at && k.order < o.order) }

// queue is a 4-ary min-heap of small keys, with the bodies in a slice of their own. It
// touches a quarter of the cache lines that a binary heap of whole events would.
type queue struct {
	heap   []key
	bodies []body
	free   []int32
	count  uint64 // events scheduled so far
}

// take returns a free slot, or false when maxPending slots are in use. The body in the
// slot is zero except for an empty payload buffer that can be reused.
func (q *queue) take() (int32, bool) {
	if last := len(q.free) - 1; last >= 0 {
		slot := q.free[last]
		q.free = q.free[:last]
		b := &q.bodies[slot]
		*b = body{payload: b.payload[:0]}
		return slot, true
	}
	if len(q.bodies) >= maxPending {
		return 0, false
	}
	q.bodies = append(q.bodies, body{})
	return int32(len(q.bodies) - 1), true
}

func (q *queue) release(slot int32) { q.free = append(q.free, slot) }

func (q *queue) push(at int64, slot int32) {
	q.count++
	k := key{at: at, order: q.count<<slotBits | uint64(slot)}
	q.heap = append(q.heap, k)
	h := q.heap
	i := len(q.heap) - 1
	for i > 0 {
		parent := (i - 1) / 4
		if !k.before(h[parent]) {
			break
		}
		h[i] = h[parent]
		i = parent
	}
	h[i] = k
}

// pop removes the earliest event. The queue must not be empty.
func (q *queue) pop() key {
	h := q.heap
	top := h[0]
	last := len(h) - 1
	k := h[last]
	h = h[:last]
	q.heap = h
	if last == 0 {
		return top
	}
	i := 0
	for {
		child := 4*i + 1
		if child >= last {
			break
		}
		least := child
		for c := child + 1; c < min(child+4, last); c++ {
			if h[c].before(h[least]) {
				least = c
			}
		}
		if !h[least].before(k) {
			break
		}
		h[i] = h[least]
		i = least
	}
	h[i] = k
	return top
}
