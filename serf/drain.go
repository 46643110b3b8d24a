package serf

import (
	"time"

	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/wait"
	"github.com/swimguard/memberlist/serf/internal/core"
)

// roundTime is enough for memberlist to write the packets of one gossip round. An event counts as
// sent once it has been taken for the first of them.
const roundTime = 10 * time.Millisecond

// SendQueued implements layer.Sender, for the user events that this node has sent during and after
// Leave. It does not wait for EventCh, because programs stop reading that before Shutdown.
func (d delegate) SendQueued(ctx layer.DrainContext) bool {
	d.mu.Lock()
	d.refusesEvents = true
	d.mu.Unlock()
	allAreSent := func() bool { return read(d.Serf, (*core.Core).UnsentEvents) == 0 }
	return allAreSent() || (wait.Until(ctx, allAreSent) && wait.Sleep(ctx, roundTime))
}
