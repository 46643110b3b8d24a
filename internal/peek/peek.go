// Package peek has only what released versions of module view call. A program may use those with
// any later library, so these functions must stay. All other code uses package layer.
package peek

import (
	"context"

	"github.com/swimguard/memberlist/internal/layer"
)

// Members is [layer.Members].
func Members[Member any](list layer.List[Member]) []Member { return layer.Members(list) }

// GroupContext is [layer.Node.GroupContext].
func GroupContext(list layer.Memberlist) (context.Context, context.CancelFunc) {
	return layer.Of(list).GroupContext()
}
