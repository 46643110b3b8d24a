package peek

// ShareState takes a *memberlist.Memberlist. If the node has just met another cluster, for the first time since the last call, it exchanges user
// states with the members that it had before. It does not wait. Package memberlist sets ShareState.
var ShareState func(list any)
