package peek

import (
	"context"
	"sync/atomic"
	"time"
)

// Seeds is what package seeds and the agent need to know about the joins of a node.
type Seeds interface {
	// UntilShutdown returns a context that also ends with the node, with the cause ErrShutdown.
	// Look-ups with that context know the names of a network in memory.
	UntilShutdown(ctx context.Context) (context.Context, context.CancelFunc)

	// IsOwnAddress reports whether an address from LookupSeeds can lead only to this node.
	IsOwnAddress(address string) bool

	// Answers reports whether a node sends its member list from an IP address that LookupSeeds has
	// returned, and has not left. Neither node merges anything. For Status, a failure counts as
	// that of a join.
	Answers(ctx context.Context, address string) bool

	// JoinMeanwhile calls work on another goroutine, and waits for it. If that takes long, it calls
	// m.Join with each address from resolve.Offer at which a node answers that is no member.
	JoinMeanwhile(ctx context.Context, m Meanwhile, work func(context.Context))

	// AskSource calls a seeds.Source once. While a look-up in the source is slow, it calls m.Join for
	// the addresses of the other parts, as JoinMeanwhile does.
	AskSource(ctx context.Context, m Meanwhile, source func(context.Context) ([]string, error)) ([]string, error)

	// IsOnlySeed reports whether the node is alone, and each of its seeds has led to itself.
	IsOnlySeed() bool

	// LastRefusal returns when a join of a listed address last failed although the transport had not failed to connect.
	LastRefusal() time.Time

	// JoinError returns the error behind Status.JoinError, or nil.
	JoinError() error

	// HasJoined reports whether the node has merged a table with another member, has delivered the
	// events of that merge, and has listed another member, which ConfirmNewcomers delays.
	HasJoined() bool

	// KnowsOthers reports whether the node has another member, even one that Members hides.
	KnowsOthers() bool

	// Readiness returns what seeds.Follow and seeds.Ready share about this node.
	Readiness() *Readiness

	// WarnNotReady logs that the node waits for seeds that do not include it.
	WarnNotReady()
}

// Meanwhile says how a node joins seeds while it waits for slow ones.
type Meanwhile struct {
	Join       func(address string)
	Skip       map[string]bool // true for the addresses that need no check
	CheckDelay time.Duration   // added before the first check of an offer
}

// Readiness is the state behind seeds.Ready.
type Readiness struct {
	Asked   atomic.Bool // the program has called seeds.Ready
	Joined  atomic.Bool // the node has joined, or has appeared to be the first member
	Leaving atomic.Bool // package serf has begun a leave, which reaches the Memberlist later

	DNSFailed atomic.Bool // a name server has timed out in the last LookupSeeds
}

// SeedsOf takes a *memberlist.Memberlist. Package memberlist sets SeedsOf.
var SeedsOf func(list any) Seeds
