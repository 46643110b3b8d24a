package layer

import (
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
)

// PacketLayer is a Delegate that handles its own user messages as their packets are read. So a slow callback of the
// program delays no protocol of the layer, and makes it lose no packet.
type PacketLayer interface {
	// TakeMessage reports whether msg belongs to the layer, and how many calls of the program it has caused the layer to
	// hold. The layer bounds these. TakeMessage does not keep msg.
	TakeMessage(msg []byte) (held Held, taken bool)

	// Release lets the layer make one of those calls. It runs where NotifyMsg would have got msg,
	// and in the same order unless many calls are held. more asks for a further Release.
	Release() (more bool)
}

// Held is a number of calls.
type Held int

// SilenceListener is a Delegate that is told of a Silence, before it gets the messages that end it.
// These may have waited in the socket for as long.
type SilenceListener interface{ EndSilence(Silence) }

// Silence is a time in which a node has read no packet, although its probes should have been
// answered. The node was cut off, or its process was frozen.
type Silence time.Duration

// Tagged is the Delegate of package serf, which owns the metadata even while it has no tags.
type Tagged interface{ MetaHoldsTags() }

// Quick is a PingDelegate of a layer that never waits. The goroutine that reads packets calls it directly.
type Quick interface{ Quick(probelog.Ended) }
