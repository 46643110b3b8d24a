package broadcast

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist"
)

// A node with a bad link may declare all other members dead. To join again it needs TCP, which can take hours at a loss
// that repeated UDP packets still cross. Its messages would expire meanwhile, and every healthy member would call Missed.
// So a node that is alone takes lost members as its targets.
//
// The address of a lost member may belong to another cluster by now. So it gets only empty digests, until an ack shows
// that the process there knows this node. A node that is not alone sends lost members nothing but those acks.

// lostMembers has the members that were declared dead, and that the Memberlist still looks for.
type lostMembers struct {
	nodes []*memberlist.Node // the oldest loss first
	search
}

// search is the state of a node that is alone.
type search struct {
	acked      map[string]time.Time // by name
	unanswered int                  // empty digests since the last ack
	due        time.Time            // of the next ones
}

const (
	// lostTargetTime is how long a lost member is a target after its ack. Gossip goes to a dead member for as long.
	lostTargetTime = 30 * time.Second

	// In each tick, searchDigests empty digests go in turn to the searchedMembers that were lost last. After quickSearch
	// without an ack, they go only every idlePause.
	searchDigests   = 3
	searchedMembers = 9
	quickSearch     = searchDigests * int(keepTime/tickPause)
)

// find returns a lost member, or nil.
func (l *lostMembers) find(name string) *memberlist.Node {
	if i := slices.IndexFunc(l.nodes, func(n *memberlist.Node) bool { return n.Name == name }); i >= 0 {
		return l.nodes[i]
	}
	return nil
}

func (l *lostMembers) noteAck(now time.Time, name string) {
	if l.find(name) == nil {
		return
	}
	if l.acked == nil {
		l.acked = map[string]time.Time{}
	}
	l.acked[name] = now
	l.unanswered, l.due = 0, now
}

// answering returns the lost members that have sent an ack lately.
func (l *lostMembers) answering(now time.Time) (nodes []*memberlist.Node) {
	for name, at := range l.acked {
		if n := l.find(name); n != nil && now.Sub(at) < lostTargetTime {
			nodes = append(nodes, n)
		} else {
			delete(l.acked, name)
		}
	}
	return nodes
}

// nextToSearch returns a member for each empty digest that is due.
func (l *lostMembers) nextToSearch(now time.Time) (nodes []*memberlist.Node) {
	recent := l.nodes[max(0, len(l.nodes)-searchedMembers):]
	if len(recent) == 0 || now.Before(l.due) {
		return nil
	}
	for range searchDigests {
		nodes = append(nodes, recent[l.unanswered%len(recent)])
		l.unanswered++
	}
	if l.unanswered >= quickSearch {
		l.due = now.Add(idlePause)
	}
	return nodes
}

// targetLostMembers makes the lost members that answer the peers of a node that is alone.
func (c *core) targetLostMembers(now time.Time) {
	if !c.roster.isAlone() {
		c.lost.search = search{}
		return
	}
	c.updatePeers(newOrder(c.lost.answering(now)).targetsOf(c.own.name))
}

// searchLostMembers asks for acks while this node is alone, and has messages that no member has.
func (c *core) searchLostMembers(now time.Time) {
	if !c.roster.isAlone() || len(c.unconfirmed.made) == 0 {
		return
	}
	for _, n := range c.lost.nextToSearch(now) {
		c.emit(n, false, c.newControl(now, verbDigest, false).packet())
	}
}
