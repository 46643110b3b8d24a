package identity

import (
	"time"
)

// UseUpChecks uses up the limits on gossip and on this node's own push/pulls for an hour.
func (id *Identity) UseUpChecks() {
	id.mu.Lock()
	defer id.mu.Unlock()
	id.gossip.Take(time.Now(), time.Hour, 0) // as a flood does
	id.pulled.Take(time.Now(), time.Hour, 0) // as a long, forged answer to a push/pull does
}
