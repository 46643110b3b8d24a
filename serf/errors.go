package serf

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf/internal/core"
)

// Compare errors with errors.Is. Those of package memberlist occur too: ErrShutdown, ErrLeft and
// ErrTimeout.
var (
	// FeatureNotSupported means that Config.ProtocolVersion is too low.
	FeatureNotSupported = errors.New("Feature not supported")

	// ErrBacklog means that an event or query was not sent, because this node or the whole cluster
	// sends more than gossip can carry. Try again later. ForceLeave returns it if its leave message
	// was dropped from the queue, and LeaveContext if user events were not sent.
	// Config.MaxQueueDepth bounds how many messages may wait.
	ErrBacklog = errors.New("serf: too many messages wait for gossip")

	// ErrUnknownMember means that ForceLeave has got a name that is neither in Members nor looked
	// for.
	ErrUnknownMember = errors.New("serf: no member has this name")

	// ErrMemberAlive means that ForceLeave has got the name of a living member.
	ErrMemberAlive = errors.New("serf: the member is alive")

	// ErrResponded means that the query has been answered before.
	ErrResponded error = core.ErrResponded

	// ErrTooLate means that the deadline of the query has passed.
	ErrTooLate error = core.ErrTooLate

	// ErrKeysNotReady means that the next step of a key rotation might cut members off: see
	// KeyManager.CheckUseKey.
	ErrKeysNotReady = errors.New("serf: not all members are ready for this change of a key")
)

// SizeError means that tags, an event, a query or an answer were too large. Nothing was changed or
// sent.
type SizeError struct {
	Size, Limit int // bytes, encoded

	format string // format string of the error text, which prints Limit
}

func (e *SizeError) Error() string {
	return fmt.Sprintf(cmp.Or(e.format, "longer than %d bytes"), e.Limit)
}

// wordedError wraps cause in the error text that programs know from hashicorp/serf.
type wordedError struct {
	text  string
	cause error
}

func (e wordedError) Error() string { return e.text }
func (e wordedError) Unwrap() error { return e.cause }

var errRemovalTimeout = wordedError{"timed out broadcasting node removal", memberlist.ErrTimeout}
