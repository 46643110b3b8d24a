package peek

// LostMembers takes a *memberlist.Memberlist, and returns a []*memberlist.Node: the members that were declared dead and
// that the node still looks for, the oldest loss first. Package memberlist sets LostMembers.
var LostMembers func(list any) any
