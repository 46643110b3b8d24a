package probelog

import (
	"context"
	"time"
)

// The layers above the library learn of probes in two ways that are not part of its API. Neither costs a timer or a new goroutine.

// Ended is a probe that has just ended. RTT counts only if Result is First.
type Ended struct {
	Node   string
	Result Result
	RTT    time.Duration
}

// Follow makes a *memberlist.Memberlist send its probes to a channel until ctx ends, whenever the channel has room.
// Package memberlist sets Follow.
var Follow func(ctx context.Context, list any, to chan<- Ended)

// Quick is a PingDelegate of this module that never waits. The goroutine that reads packets calls it directly.
type Quick interface{ Quick(Ended) }
