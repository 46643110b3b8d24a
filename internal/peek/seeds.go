package peek

import "time"

// Seeds is what package seeds and the agent need to know about the joins of a node.
type Seeds interface {
	// IsOwnAddress reports whether an address from LookupSeeds can lead only to this node.
	IsOwnAddress(address string) bool

	// LastRefusal returns when a join of a listed address last failed although the transport had not failed to connect.
	LastRefusal() time.Time

	// JoinError returns the error behind Status.JoinError, or nil.
	JoinError() error

	// WarnNotReady logs that the node waits for seeds that do not include it.
	WarnNotReady()
}

// SeedsOf takes a *memberlist.Memberlist. Package memberlist sets SeedsOf.
var SeedsOf func(list any) Seeds
