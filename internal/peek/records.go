package peek

import (
	"context"

	"github.com/swimguard/memberlist/internal/wait"
)

// FollowRecords is how a layer learns of hidden members, which cause no event. Until ctx ends, the result gets a member's
// record whenever that changes or the member is hidden. At first it has those of all running members. A record is there
// before the event for the same change is delivered.
func FollowRecords[Node any](ctx context.Context, list List[Node]) *wait.Latest[Node] {
	return Records(ctx, list).(*wait.Latest[Node])
}

// Records is FollowRecords without types. Package memberlist sets it.
var Records func(ctx context.Context, list any) any
