package view

import (
	"maps"
	"slices"
	"sync"
)

// maxReturned is the maximum number of keys in calls.returned.
const maxReturned = 4096

// calls counts the running calls of Own by key. It finds idle keys: this member holds them, but no
// longer calls Own for them, so their jobs run nowhere.
type calls struct {
	mu       sync.Mutex
	running  map[string]int
	returned map[string]bool // the keys whose last call has returned
}

func newCalls() *calls { return &calls{running: map[string]int{}, returned: map[string]bool{}} }

func (c *calls) begin(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running[key]++
	delete(c.returned, key)
}

func (c *calls) end(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running[key]--
	if c.running[key] > 0 {
		return
	}
	delete(c.running, key)
	for other := range c.returned {
		if len(c.returned) < maxReturned {
			break
		}
		delete(c.returned, other)
	}
	c.returned[key] = true
}

// idle returns the sorted keys that this member holds although all their calls of Own have
// returned.
func (c *calls) idle(d *driver) []string {
	c.mu.Lock()
	keys := slices.Collect(maps.Keys(c.returned))
	c.mu.Unlock()
	rights := d.rights.Load()
	now := d.now()
	keys = slices.DeleteFunc(keys, func(key string) bool {
		_, held := rights.Holds(key, now)
		return !held
	})
	slices.Sort(keys)
	return keys
}

// Forget says that a key needs no job any more, for example because its tenant was deleted. Call it
// after Own has returned. The key then does not count as idle.
func (g *Group) Forget(key string) {
	c := g.reporter.calls
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.returned, key)
}
