package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/serf/internal/message"
)

// Gossip has no order, and goes on after a query has ended. So a request to change a key can arrive after a newer one.
// It would bring a removed key back, or make a member encrypt with a key that the others have removed. A node therefore
// refuses a request that would undo a newer one, by their Lamport times. It also does not pass on a request that
// a newer one has undone, because a joining node knows neither request, and hashicorp/serf obeys them in any order.

// The names of the queries that change keys.
const (
	InstallKey = "_serf_install-key"
	UseKey     = "_serf_use-key"
	RemoveKey  = "_serf_remove-key"
)

const (
	// keyChangeLife is how long a change is remembered. That is far longer than a query waits for gossip.
	keyChangeLife = 2 * time.Minute

	maxKeyChanges = 256
)

// keyChange is a request to install, use or remove a key.
type keyChange struct {
	*Request
	key  string
	made time.Time
}

// keyChanges has the changes that this node has made lately, the oldest first.
type keyChanges []keyChange

// keyChangeOf returns false if r is another query, or malformed.
func keyChangeOf(r *Request) (k keyChange, ok bool) {
	if r.Name != InstallKey && r.Name != UseKey && r.Name != RemoveKey {
		return k, false
	}
	var payload message.KeyRequest
	err := payload.Decode(r.Payload)
	return keyChange{Request: r, key: string(payload.Key)}, err == nil
}

// overlaps reports whether two changes decide the same thing: which key is primary, or whether one key is installed.
func (k keyChange) overlaps(other keyChange) bool {
	if k.Name == UseKey || other.Name == UseKey {
		return k.Name == other.Name
	}
	return k.key == other.key
}

func (k keyChange) undoes(other keyChange) bool {
	repeats := k.Name == other.Name && k.key == other.key
	return k.overlaps(other) && !repeats && k.LTime > other.LTime
}

// haveUndone reports whether r is a key request that one of the changes undoes.
func (all *keyChanges) haveUndone(r *Request) bool {
	k, ok := keyChangeOf(r)
	return ok && slices.ContainsFunc(*all, func(made keyChange) bool { return made.undoes(k) })
}

func (all *keyChanges) forgetOld(now time.Time) {
	*all = slices.DeleteFunc(*all, func(k keyChange) bool { return now.Sub(k.made) > keyChangeLife })
}

// IsOvertaken reports whether this node has made a change that overlaps the key request r, and is not older. Of two
// requests with the same time the first to arrive wins, so they cannot both succeed and leave different keys behind.
func (c *Core) IsOvertaken(r *Request) bool {
	k, ok := keyChangeOf(r)
	return ok && slices.ContainsFunc(c.gossip.keyChanges, func(made keyChange) bool {
		return made.overlaps(k) && made.LTime >= k.LTime
	})
}

// TellTime follows the refusal of an overtaken request. The asker may only have missed some queries, and then its next
// try must succeed. So it gets the Lamport time in a reminder, which every implementation witnesses.
func (c *Core) TellTime(r *Request) {
	if asker := c.askerAt(r.SourceNode, r.Addr, r.Port); asker != nil {
		c.fx.Packets = append(c.fx.Packets, Packet{asker.Node, message.EncodeReminder(c.Times().Query, reminderBit, false)})
	}
}

// KeysChanged notes that this node has obeyed the key request r.
func (c *Core) KeysChanged(now time.Time, r *Request) {
	g := &c.gossip
	k, _ := keyChangeOf(r)
	for _, old := range g.keyChanges {
		if old.gossip == nil || !k.undoes(old) {
			continue
		}
		wasQueued := g.queries.Remove(old.gossip)
		if wasQueued {
			c.retire(&g.queries, old.gossip, true)
		}
	}
	if len(g.keyChanges) == maxKeyChanges {
		g.keyChanges = slices.Delete(g.keyChanges, 0, 1)
	}
	k.made = now
	g.keyChanges = append(g.keyChanges, k)
}
