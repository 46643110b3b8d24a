package peek

import "time"

// Seeds is what package seeds needs of a node to decide its readiness.
type Seeds interface {
	// IsOwnAddress reports whether an address from LookupSeeds can lead only to this node.
	IsOwnAddress(address string) bool

	// LastRefusal returns when a join of a listed address last failed although the transport had not failed to connect.
	LastRefusal() time.Time

	// WarnNotReady logs that the node waits for seeds that do not include it.
	WarnNotReady()
}

// SeedsOf takes a *memberlist.Memberlist. Package memberlist sets SeedsOf.
var SeedsOf func(list any) Seeds
