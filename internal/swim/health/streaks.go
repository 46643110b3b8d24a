package health

// streak is how many acks in a row must show a fault before the fault is attributed to this node
// and not to a single peer.
const streak = 3

// streaks counts the probes that were answered only over TCP, and the acks from peers that do not
// list this node. The status report uses both counts, and the first also causes extra push/pulls.
type streaks struct{ overStream, unknown int8 }

// CountAck counts an ack over UDP. unknown means that this node is missing from the sender's member
// list, or hidden there.
func (h *Health) CountAck(unknown bool) {
	// Decrement overStream instead of resetting it, because one UDP ack does not end heavy loss.
	h.streaks.overStream = max(0, h.streaks.overStream-1)
	h.streaks.unknown = min(streak, h.streaks.unknown+1)
	if !unknown {
		h.streaks.unknown = 0
	}
}

// CountStreamAck counts a probe that was answered only over TCP.
func (h *Health) CountStreamAck() { h.streaks.overStream = min(3*streak, h.streaks.overStream+1) }

// MostAnswersUseStreams reports whether most recent probes were answered only over TCP.
func (h *Health) MostAnswersUseStreams() bool { return h.streaks.overStream >= streak }

// Unlisted reports whether the last three acks all came from members that do not list this node.
func (h *Health) Unlisted() bool { return h.streaks.unknown == streak }
