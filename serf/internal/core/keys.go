package core

import (
	"slices"
	"time"
)

// Gossip has no order, and goes on after a query has ended. So a request to change a key can arrive after a newer one.
// It would bring a removed key back, or make a member encrypt with a key that the others have removed. A node therefore
// refuses a request that would undo a newer one, by their Lamport times. It also stops the gossip of a request that
// a newer one has undone, because a joining node knows neither request, and hashicorp/serf obeys them in any order.

const (
	// keyChangeLife is far longer than a query waits for gossip. It bounds the refusals that a node gets
	// whose Lamport clock is behind.
	keyChangeLife = 2 * time.Minute

	maxKeyChanges = 256
)

// KeyChange is a request to install, use or remove a key.
type KeyChange struct {
	Request *Request
	Key     string
	Primary bool // the request chooses the primary key
	made    time.Time
}

// keyChanges has the changes that this node has made lately, the first one first.
type keyChanges []KeyChange

// overlaps reports whether two changes decide the same thing: which key is primary, or whether one key is installed.
func (k KeyChange) overlaps(other KeyChange) bool {
	return k.Primary == other.Primary && (k.Primary || k.Key == other.Key)
}

func (k KeyChange) undoes(other KeyChange) bool {
	repeats := k.Request.Name == other.Request.Name && k.Key == other.Key
	return k.overlaps(other) && !repeats && k.Request.LTime > other.Request.LTime
}

// IsOvertaken reports whether this node has made a change that overlaps k, and is not older. Of two concurrent
// requests the first to arrive wins, so that they cannot both succeed and leave the members with different keys.
func (c *Core) IsOvertaken(k KeyChange) bool {
	return slices.ContainsFunc(c.gossip.keyChanges, func(made KeyChange) bool {
		return made.overlaps(k) && made.Request.LTime >= k.Request.LTime
	})
}

// KeysChanged notes that this node has made a change.
func (c *Core) KeysChanged(now time.Time, k KeyChange) {
	g := &c.gossip
	for _, old := range g.keyChanges {
		b := old.Request.gossip
		if b == nil || !k.undoes(old) {
			continue
		}
		wasQueued := g.queries.Remove(b)
		if wasQueued {
			c.retire(&g.queries, b, true)
		}
	}
	if len(g.keyChanges) == maxKeyChanges {
		g.keyChanges = slices.Delete(g.keyChanges, 0, 1)
	}
	k.made = now
	g.keyChanges = append(g.keyChanges, k)
}

func (all *keyChanges) forgetOld(now time.Time) {
	*all = slices.DeleteFunc(*all, func(k KeyChange) bool { return now.Sub(k.made) > keyChangeLife })
}
