package agent

import (
	"context"
	"time"

	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/layer"
)

const (
	// firstJoinWait is the time after the start in which a message waits for the first join, so
	// that a script can restart the agent and send at once.
	firstJoinWait = 3 * time.Second

	// firstMemberWait is the time after which an agent that is among its own seeds, and still
	// alone, takes itself for the first member of a new cluster.
	firstMemberWait = time.Minute

	seedLookupTimeout = 2 * time.Second // less than a client waits
)

// checkJoined refuses a message for all members before the agent has joined. They would drop an
// event as too old, and a query would seem to be answered by all.
func (a *Agent) checkJoined(ctx context.Context) error {
	select {
	case <-a.joined:
	case <-time.After(firstJoinWait - time.Since(a.started)):
	case <-ctx.Done():
		return ctx.Err()
	}
	if a.hasSeeds() && a.awaitsJoin() && !a.isFirstMember(ctx) {
		return httpapi.Errorf(StatusRefused, "this agent has not joined its seeds, so no other member would get this; try again later, or see memberlist info")
	}
	return nil
}

// isFirstMember reports whether an agent that has not joined may take itself for the whole cluster.
func (a *Agent) isFirstMember(ctx context.Context) bool {
	if time.Since(a.started) < firstMemberWait {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, seedLookupTimeout)
	defer cancel()
	addrs, _ := a.current.Load().seeds(ctx) // joinLoop reports the error
	return layer.Of(a.list).Joiner.IsAmong(ctx, addrs)
}

// sendEvent sends a user event to all members.
func (a *Agent) sendEvent(ctx context.Context, topic string, payload []byte) error {
	if err := a.checkJoined(ctx); err != nil {
		return err
	}
	return a.node.UserEvent(topic, payload, false)
}
