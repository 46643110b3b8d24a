package main

import (
	"encoding/json"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/swimguard/memberlist"
)

// counter is a Delegate that keeps one count for each node. A node raises only its own count, and a merge
// keeps the larger of two. So messages may come twice or in any order, and all nodes end with the same counts.
// A node that restarts without its count needs a new name.
type counter struct {
	memberlist.NopDelegate
	name    string
	list    atomic.Pointer[memberlist.Memberlist] // nil at first: calls may begin before Create returns
	queue   memberlist.TransmitLimitedQueue
	changed chan struct{} // has an element after a change

	mu     sync.Mutex // the library calls a delegate from several goroutines
	counts map[string]int
}

func newCounter(name string) *counter {
	c := &counter{name: name, changed: make(chan struct{}, 1), counts: map[string]int{}}
	c.queue.RetransmitMult = 4
	c.queue.NumNodes = func() int {
		if list := c.list.Load(); list != nil {
			return list.NumMembers()
		}
		return 1
	}
	return c
}

// Increment adds one to the count of this node.
func (c *counter) Increment() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.raise(c.name, c.counts[c.name]+1)
}

// Read returns a copy of the counts, and their sum.
func (c *counter) Read() (counts map[string]int, total int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.counts {
		total += n
	}
	return maps.Clone(c.counts), total
}

// raise stores a count if it is new, and then gossips it, because the library passes on no user message.
// The caller holds mu, so an older count cannot replace a newer one in the queue.
func (c *counter) raise(name string, n int) {
	if n <= c.counts[name] {
		return
	}
	c.counts[name] = n
	c.queue.QueueBroadcast(update{name, encode(map[string]int{name: n})})
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// merge takes a broadcast, which has one count, or the state of another node, which has all.
func (c *counter) merge(data []byte) {
	var counts map[string]int
	if json.Unmarshal(data, &counts) != nil {
		return // bytes from the network may be anything
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, n := range counts {
		c.raise(name, n)
	}
}

// GetBroadcasts and NotifyMsg are the two ends of gossip, which is quick but may miss a node.
func (c *counter) GetBroadcasts(overhead, limit int) [][]byte {
	return c.queue.GetBroadcasts(overhead, limit)
}

func (c *counter) NotifyMsg(msg []byte) { c.merge(msg) }

// LocalState and MergeRemoteState are the two ends of a push/pull, which serves newcomers and repairs losses.
func (c *counter) LocalState(join bool) []byte {
	counts, _ := c.Read()
	return encode(counts)
}

// MergeRemoteState gossips what is new, as NotifyMsg does. Otherwise a count that only one node has
// would need several push/pulls to reach all.
func (c *counter) MergeRemoteState(state []byte, join bool) { c.merge(state) }

func encode(counts map[string]int) []byte {
	data, _ := json.Marshal(counts) // cannot fail for this type
	return data
}

// update is a NamedBroadcast, so it replaces the queued count of the same node.
type update struct {
	name    string
	message []byte
}

func (n update) Name() string                        { return n.name }
func (n update) Message() []byte                     { return n.message }
func (update) Invalidates(memberlist.Broadcast) bool { return false }
func (update) Finished()                             {}
