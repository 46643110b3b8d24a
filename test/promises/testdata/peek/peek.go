// Package peek has the internal functions that released versions of package broadcast call, so that
// the rollout tests can run those versions on today's node. No program can combine the two.
package peek

import (
	"context"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

func Members(list *memberlist.Memberlist) []*memberlist.Node { return layer.Members(list) }

func FollowRecords(ctx context.Context, list *memberlist.Memberlist) *wait.Latest[*swim.Node] {
	return layer.Of(list).FollowRecords(ctx)
}

func LostMembers(list *memberlist.Memberlist) (nodes any, clusterIDs []byte) {
	lost, ids := layer.Of(list).LostMembers()
	var public []*memberlist.Node
	for _, n := range lost {
		public = append(public, (*memberlist.Node)(n))
	}
	return public, ids
}
