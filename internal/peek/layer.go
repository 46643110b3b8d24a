package peek

// PacketLayer is a Delegate that handles its own user messages as their packets are read. So a slow callback of the
// program delays no protocol of the layer, and makes it lose no packet.
type PacketLayer interface {
	// TakeMessage reports whether msg belongs to the layer, and how many calls of the program it has caused the layer to
	// hold. The layer bounds these. TakeMessage does not keep msg, does not wait, and calls no code of the program.
	TakeMessage(msg []byte) (held Held, taken bool)

	// Release lets the layer make one of those calls. It runs where NotifyMsg would have got msg,
	// and in the same order unless many calls are held. more asks for a further Release.
	Release() (more bool)
}

// Held is a number of calls.
type Held int
