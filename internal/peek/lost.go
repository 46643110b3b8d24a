package peek

// LostMembers takes a *memberlist.Memberlist. It returns a []*memberlist.Node with the failed members that the node
// still looks for, the oldest loss first, and the ids of the node's cluster. Package memberlist sets LostMembers.
var LostMembers func(list any) (nodes any, clusterIDs []byte)
