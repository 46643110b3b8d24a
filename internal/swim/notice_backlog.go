package swim

// Backlog holds the notices that users have still to be told. It gives them back in their
// order, one by one, as long as fewer than BacklogLong wait.
//
// When more wait, further notices are merged: the Backlog keeps, for each member, the
// record that users see and the present one, and later tells the difference. So a member
// has at most two notices to come, that it left and that it joined, and however slow the
// user is, the notices told add up to the present members:
//
//	push ──► queue ──────────────────────────► Next
//	   └───► changes, when the queue is full ──┘   after the queue
//
// The zero value is empty. It is not safe for concurrent use.
type Backlog struct {
	queue   []queued // queue[head:] waits; all of it is older than changes
	head    int
	members int // how many of queue[head:] change the list of members

	changes     map[string]*change // by member
	first, last *change            // the same, in the order in which they began
}

// BacklogLong is how many notices wait before the Backlog merges further ones.
const BacklogLong = 1024

// Position is where a notice stands among others.
type Position struct {
	Number uint64 // grows from notice to notice
	After  uint64 // the shell waits for this mark before it tells users; the Backlog only keeps it
}

type queued struct {
	Notice
	Position
}

// change is what has happened to a member since the queue was full. seen and now are never
// both nil, because then users would need no notice.
type change struct {
	Position
	name       string
	seen       *Record      // what users see, or nil
	left       *Record      // if the member has left or died since: how
	why        *Explanation // of left
	now        *Record      // nil if the member is gone
	updated    bool         // a merged notice was a NoticeUpdate
	prev, next *change
}

// Len returns how many notices wait. A member with merged notices counts once.
func (b *Backlog) Len() int { return len(b.queue) - b.head + len(b.changes) }

// Changes returns how many of the notices that wait change the list of members.
func (b *Backlog) Changes() int { return b.members + len(b.changes) }

// Push adds a notice. It returns false if the notice takes no place of its own, because
// it was merged, or left out. Conflicts and round trips are left out when many wait.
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
			b.remove(c) // it came and went, and users know nothing of it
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

// Oldest returns the place of the notice that Next returns.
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
			return n, true // the same change now tells that the member joined
		}
	case c.updated:
		n = Notice{Kind: NoticeUpdate, Node: c.now, Was: c.seen}
	default:
		n = Notice{Kind: NoticeChanged, Node: c.now, Was: c.seen}
	}
	b.remove(c)
	return n, true
}

// compact keeps the memory of the queue in proportion to what waits.
func (b *Backlog) compact() {
	const small = 32 // what an empty queue keeps room for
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
