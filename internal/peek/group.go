package peek

import "context"

// GroupContext takes a *memberlist.Memberlist. It returns the context in which a view.Group runs on
// that node, and which has ended when Shutdown returns. A test cluster calls stop to end the group
// before the node. Package memberlist sets GroupContext.
var GroupContext func(list any) (ctx context.Context, stop context.CancelFunc)
