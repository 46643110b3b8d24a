package layer

import "time"

// The node calls a layer through Config.Delegate, if that also has an interface of this file.
//
//   - The methods run beside other callbacks, and TakeMessage and EndSilence while a packet is
//     read. Only Release may wait, or call code of the program.
//   - They can run before Create has returned the node to the layer.
//   - The layer must be the outermost Delegate, because a wrapper hides these methods.
//   - A new method needs a type of this package, so that no program implements it by accident.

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
