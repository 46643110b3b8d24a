package meter

// The metrics of package serf.
var (
	SerfJoin = defineSerf(Counter, "member.join", "members",
		"Members that joined or came back.")
	SerfUpdate = defineSerf(Counter, "member.update", "members",
		"Changes of a member's tags.")
	SerfLeft = defineSerf(Counter, "member.left", "members",
		"Members that left.")
	SerfFailed = defineSerf(Counter, "member.failed", "members",
		"Members that failed.")
	SerfFlap = defineSerf(Counter, "member.flap", "members",
		"Members that came back within FlapTimeout after a failure.")
	SerfEvents = defineSerf(Counter, "events", "events",
		"New user events. The first 128 names of events and queries are also counted apart, as serf.events.NAME.")
	SerfQueries = defineSerf(Counter, "queries", "queries",
		"New queries, also as serf.queries.NAME.")
	SerfAcks = defineSerf(Counter, "query_acks", "replies",
		"Acks of this node's queries.")
	SerfResponses = defineSerf(Counter, "query_responses", "replies",
		"Answers to this node's queries.")
	SerfDuplicateAcks = defineSerf(Counter, "query_duplicate_acks", "replies",
		"Further copies of acks. Relays cause them.")
	SerfDuplicateResponses = defineSerf(Counter, "query_duplicate_responses", "replies",
		"Further copies of answers.")
	SerfReceived = defineSerf(Sample, "msgs.received", "bytes",
		"Size of each message received.")
	SerfSent = defineSerf(Sample, "msgs.sent", "bytes",
		"Size of each message sent by gossip.")
	SerfIntentQueue = defineSerf(Sample, "queue.Intent", "messages",
		"Joins and leaves that wait for gossip, in each QueueCheckInterval.")
	SerfEventQueue = defineSerf(Sample, "queue.Event", "messages",
		"The same for user events.")
	SerfQueryQueue = defineSerf(Sample, "queue.Query", "messages",
		"The same for queries.")
	SerfMoved = defineSerf(Sample, "coordinate.adjustment-ms", "ms",
		"Distance between this node's coordinates before and after a ping.")
	SerfRejected = defineSerf(Counter, "coordinate.rejected", "pings",
		"Coordinates or round trips that were not used.")
	SerfZeroRTT = defineSerf(Counter, "coordinate.zero-rtt", "pings",
		"Round trips of zero. The clock is too coarse.")
	SerfAppend = defineSerf(Sample, "snapshot.appendLine", "ms",
		"Time to append the lines of half a second to the snapshot.")
	SerfCompact = defineSerf(Sample, "snapshot.compact", "ms",
		"Time to write the whole snapshot.")
	SerfDropped = defineSerf(Counter, "dropped", "messages",
		"What package serf has dropped; see the log.", "reason")
	SerfRefused = defineSerf(Counter, "refused", "messages",
		"Events and queries that got ErrBacklog.")
)

func defineSerf(t Type, name, unit, help string, labels ...string) *Metric {
	return add(t, "serf."+name, unit, help, labels)
}
