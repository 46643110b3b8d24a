// Package peek has what module view uses of package layer. A program may combine the last release
// of that module with today's library, so these functions must stay. All other code uses package
// layer.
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
