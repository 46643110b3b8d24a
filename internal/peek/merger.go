package peek

// ShareState takes a *memberlist.Memberlist. If the node met another cluster in the last minute and has not shared its
// state since, it exchanges user states with the members that it had before. It does not wait. Package memberlist sets ShareState.
var ShareState func(list any)
