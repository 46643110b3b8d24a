package meter

import "strings"

// The metrics of package broadcast.
var (
	BroadcastSent = define(Counter, "broadcast.sent", "messages",
		"Messages that Bus.Send has accepted.")
	BroadcastReceived = define(Counter, "broadcast.received", "messages",
		"Broadcasts of other members, each counted once.")
	BroadcastRepaired = define(Counter, "broadcast.repaired", "messages",
		"Received broadcasts that this node had to ask for.")
	BroadcastMissed = define(Counter, "broadcast.missed", "calls",
		"Calls of Options.Missed. Each stands for one or more broadcasts that cannot be repaired.")
	BroadcastRefused = define(Counter, "broadcast.refused", "messages",
		"Calls of Bus.Send that returned ErrQueueFull.")
	BroadcastQueued = define(Gauge, "broadcast.queued", "bytes",
		"Bytes of broadcasts that wait to be sent or forwarded.")
	BroadcastBacklog = define(Gauge, "broadcast.backlog", "messages",
		"Broadcasts that wait for Options.Receive. It rises while that function is too slow.")
)

// OfBroadcast reports whether m is a metric of package broadcast.
func (m *Metric) OfBroadcast() bool { return strings.HasPrefix(m.Name, "memberlist.broadcast.") }
