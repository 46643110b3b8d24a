package swim

// Backlog holds the notices that still have to be delivered to the program. While fewer than
// BacklogLong wait, it returns each of them, in order.
//
// Further notices are merged, so that a slow delegate cannot use up the memory. For each member,
// the Backlog keeps the record that users last saw and the current one, and later delivers the
// difference. So a member has at most two merged notices, a leave and a join, and the delivered
// notices always add up to the current members:
//
//	push ──► queue ──────────────────────────► Next
//	   └───► changes, when the queue is full ──┘   after the queue
//
// The zero value is empty. It is not safe for concurrent use.
type Backlog struct {
	queue   []queued // the waiting notices are queue[head:]; all are older than changes
	head    int
	members int // how many of queue[head:] change the list of members

	changes     map[string]*change // the merged notices, by member name
	first, last *change            // the same as a linked list, oldest first
}

// BacklogLong is how many notices wait before the Backlog merges further ones.
const BacklogLong = 1024

// Position is a notice's position in the order of delivery.
type Position struct {
	Number uint64 // grows from notice to notice
	After  uint64 // the shell first delivers the user messages up to this number
}

type queued struct {
	Notice
	Position
}

// change holds the merged notices of one member since the queue became full. seen and now are never
// both nil, because then users would need no notice.
type change struct {
	Position
	name       string
	seen       *Record      // the record that users last saw, or nil
	left       *Record      // the record with which the member has left or died since, or nil
	why        *Explanation // why it has left or died
	now        *Record      // the current record; nil if the member is gone
	updated    bool         // a merged notice was a NoticeUpdate
	prev, next *change
}

// Len returns how many notices wait. A member with merged notices counts once.
func (b *Backlog) Len() int { return len(b.queue) - b.head + len(b.changes) }

// Changes returns how many of the notices that wait change the list of members.
func (b *Backlog) Changes() int { return b.members + len(b.changes) }

// Push adds a notice. It returns false if the notice gets no entry of its own, because it was
// merged or dropped. NoticeConflict and NoticePong are dropped while the queue is full.
func (b *Backlog) Push(n *Notice, position Position) bool {
	if len(b.changes) == 0 && len(b.queue)-b.head < BacklogLong {
		b.queue = append(b.queue, queued{*n, position})
		if n.Kind.ChangesList() {
			b.members++
		}
		return true
	}
	if !n.Kind.ChangesList() {
		return false
	}
	if c := b.changes[n.Node.Name]; c != nil {
		c.add(n)
		if c.seen == nil && c.now == nil {
			b.remove(c) // the member joined and left before users heard of it
		}
		return false
	}
	c := &change{Position: position, name: n.Node.Name}
	if n.Was != nil && n.Was.State < Dead {
		c.seen = n.Was
	}
	c.add(n)
	if c.seen == nil && c.now == nil {
		return false
	}
	b.insert(c)
	return true
}

func (c *change) add(n *Notice) {
	switch {
	case n.Node.State < Dead:
		c.now = n.Node
		c.updated = c.updated || n.Kind == NoticeUpdate
	case n.Kind == NoticeLeave:
		c.now = nil
		c.left = n.Node
		c.why = n.Why
	}
}

// Oldest returns the position of the notice that Next will return.
func (b *Backlog) Oldest() (at Position, ok bool) {
	switch {
	case b.head < len(b.queue):
		return b.queue[b.head].Position, true
	case b.first != nil:
		return b.first.Position, true
	}
	return Position{}, false
}

// Next takes out the oldest notice. ok is false if none waits.
func (b *Backlog) Next() (n Notice, ok bool) {
	if b.head < len(b.queue) {
		n = b.queue[b.head].Notice
		b.queue[b.head] = queued{}
		b.head++
		if n.Kind.ChangesList() {
			b.members--
		}
		b.compact()
		return n, true
	}
	c := b.first
	if c == nil {
		return Notice{}, false
	}
	switch {
	case c.seen == nil:
		n = Notice{Kind: NoticeJoin, Node: c.now}
	case c.left != nil:
		n = Notice{Kind: NoticeLeave, Node: c.left, Was: c.seen, Why: c.why}
		c.seen = nil
		if c.now != nil {
			return n, true // c stays, so that the next call returns the member's join
		}
	case c.updated:
		n = Notice{Kind: NoticeUpdate, Node: c.now, Was: c.seen}
	default:
		n = Notice{Kind: NoticeChanged, Node: c.now, Was: c.seen}
	}
	b.remove(c)
	return n, true
}

// compact keeps the memory of the queue in proportion to the number of waiting notices.
func (b *Backlog) compact() {
	const small = 32 // the capacity that an empty queue may keep
	switch {
	case b.head == len(b.queue) && cap(b.queue) > small:
		b.queue, b.head = nil, 0
	case b.head == len(b.queue):
		b.queue, b.head = b.queue[:0], 0
	case b.head >= BacklogLong:
		kept := copy(b.queue, b.queue[b.head:])
		clear(b.queue[kept:])
		b.queue, b.head = b.queue[:kept], 0
	}
}

func (b *Backlog) insert(c *change) {
	if b.changes == nil {
		b.changes = make(map[string]*change)
	}
	b.changes[c.name] = c
	c.prev = b.last
	if c.prev == nil {
		b.first = c
	} else {
		c.prev.next = c
	}
	b.last = c
}

func (b *Backlog) remove(c *change) {
	delete(b.changes, c.name)
	if len(b.changes) == 0 {
		b.changes = nil // a map keeps the memory of all entries that it ever had
	}
	if c.prev == nil {
		b.first = c.next
	} else {
		c.prev.next = c.next
	}
	if c.next == nil {
		b.last = c.prev
	} else {
		c.next.prev = c.prev
	}
}
