package broadcast

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/rate"
)

// tree holds the messages that wait to be sent along a spanning tree. Batches are cheap and
// redundant, but slow. So one more copy travels at once, along a tree whose root is the message's
// sender, as in Plumtree (Leitão and others, 2007). That costs one packet per delivery. The tree
// may drop any message, because the batches carry it too.
type tree struct {
	waiting []*record
	limiter rate.Limiter
}

const (
	children = 4

	// Every treeInterval, the waiting messages of one sender leave in one packet. After an idle
	// time, those of treeBurst senders may leave at once.
	treeInterval = 10 * time.Millisecond
	treeBurst    = 32

	// maxWaiting bounds the queue of the spanning tree. It can be small: under heavy load the
	// outbox fills its packets at once, and is just as fast.
	maxWaiting = 32
)

// childrenOf returns the members to which self passes the messages of root.
func (o order) childrenOf(self, root string) (nodes []*memberlist.Node) {
	first, others := o.behind(root)
	rank := 0
	if self != root {
		i, found := o.find(self)
		if !found {
			return nil
		}
		rank = 1 + (i-first+len(o))%len(o)
	}
	for i := rank * children; i < min((rank+1)*children, others); i++ {
		nodes = append(nodes, o.at(first+i))
	}
	return nodes
}

// push queues r if there is room, and reports whether it did. The queue may be twice as long for
// this node's own messages.
func (t *tree) push(r *record, isOwn bool) bool {
	limit := maxWaiting
	if isOwn {
		limit *= 2
	}
	if len(t.waiting) >= limit {
		return false
	}
	t.waiting = append(t.waiting, r)
	return true
}

// take removes and returns the waiting messages of one sender. This node's own messages go first,
// because no other member has them yet.
func (t *tree) take(self sender) (records []*record) {
	root := t.waiting[0].sender
	if slices.ContainsFunc(t.waiting, func(r *record) bool { return r.sender == self }) {
		root = self
	}
	var rest []*record
	for _, r := range t.waiting {
		if r.sender == root {
			records = append(records, r)
		} else {
			rest = append(rest, r)
		}
	}
	t.waiting = rest
	return records
}

func (c *core) sendAlongTree(now time.Time) {
	for len(c.tree.waiting) > 0 && c.tree.limiter.Allows(now, treeBurst*treeInterval) {
		records := c.tree.take(c.own.sender)
		nodes := c.roster.listed.childrenOf(c.own.name, records[0].name)
		if len(nodes) == 0 {
			continue
		}
		c.tree.limiter.Spend(treeInterval)
		packet, n := pack(now, records, c.room)
		if n < len(records) && records[0].sender == c.own.sender {
			c.outbox.expedite()
		}
		for _, to := range nodes {
			if p := c.peerNamed(to.Name); p == nil || !p.ignores() {
				c.emit(to, false, packet)
			}
		}
	}
}
