package agent

import (
	"context"
	"time"

	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/layer"
)

// firstJoinWait is the time after the start in which a message waits for the first join, so that a
// script can restart the agent and send at once.
const firstJoinWait = 3 * time.Second

// checkJoined refuses a message for all members before the agent has joined. They would drop an
// event as too old, and a query would seem to be answered by all.
func (a *Agent) checkJoined(ctx context.Context) error {
	select {
	case <-a.joined:
	case <-time.After(firstJoinWait - time.Since(a.started)):
	case <-ctx.Done():
		return ctx.Err()
	}
	isFirstMember := layer.Of(a.list).Joiner.IsReadySeed()
	if a.hasSeeds() && a.awaitsJoin() && !isFirstMember {
		return httpapi.Errorf(StatusRefused, "this agent has not joined its seeds, so no other member would get this; try again later, or see memberlist info")
	}
	return nil
}

// sendEvent sends a user event to all members.
func (a *Agent) sendEvent(ctx context.Context, topic string, payload []byte) error {
	if err := a.checkJoined(ctx); err != nil {
		return err
	}
	return a.node.UserEvent(topic, payload, false)
}
