package health

// streak is how many answers in a row must agree before the fault counts as this node's, and not as one member's.
const streak = 3

// streaks count answers to probes, for the status. No decision of the protocol depends on them.
type streaks struct{ overStream, unknown int8 }

// CountAck counts an ack in a packet. unknown says that its sender does not list this node.
func (h *Health) CountAck(unknown bool) {
	h.streaks.overStream = max(0, h.streaks.overStream-1) // one packet that gets through does not end heavy loss
	h.streaks.unknown = min(streak, h.streaks.unknown+1)
	if !unknown {
		h.streaks.unknown = 0
	}
}

// CountStreamAck counts a probe that was answered only over a stream.
func (h *Health) CountStreamAck() { h.streaks.overStream = min(3*streak, h.streaks.overStream+1) }

// MostAnswersUseStreams reports whether most of the last answers have come over streams.
func (h *Health) MostAnswersUseStreams() bool { return h.streaks.overStream >= streak }

// Unlisted reports whether the last acks have all come from members that do not list this node.
func (h *Health) Unlisted() bool { return h.streaks.unknown == streak }
