// Package peek exists only for released versions of module view. A program may combine those with
// any later version of this library, so these functions must stay. All other code uses package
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
