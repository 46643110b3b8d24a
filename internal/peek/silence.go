package peek

import "time"

// Silence is a time in which a node has read no packet, although its probes should have been
// answered. The node was cut off, or its process was frozen.
type Silence time.Duration

// SilenceListener is a Delegate that is told of a Silence, before it gets the messages that end it.
// These may have waited in the socket for as long. EndSilence must not block.
type SilenceListener interface{ EndSilence(Silence) }
