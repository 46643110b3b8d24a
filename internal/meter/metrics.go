package meter

import "strings"

// Metric describes one metric. Everything that a Meter reports is in All, from which `make golden`
// writes docs/metrics.md.
type Metric struct {
	Name   string // with dots between its parts
	Type   Type
	Unit   string
	Labels string // names of its labels, besides those of Config.MetricLabels
	Help   string // what it means, for operators
	key    []string
}

// Type is how a metric is reported to go-metrics.
type Type string

// The types of metrics.
const (
	Counter Type = "counter" // grows by the reported number
	Gauge   Type = "gauge"   // is the last number reported
	Sample  Type = "sample"  // keeps every reported number, for averages and percentiles
)

// All lists every metric, in the order of docs/metrics.md.
var All []*Metric

var (
	Problem = define(Gauge, "problem", "0 or 1",
		"1 while the node has the problem with this code. A healthy node has none.", "code")
	CertificateLeft = define(Gauge, "certificate.seconds_left", "s",
		"Time until a certificate of this node expires: identity, tls or tls-authority.", "certificate")
	HealthScore = define(Gauge, "health.score", "score",
		"How unhealthy this node believes itself to be: 0 is healthy, AwarenessMaxMultiplier-1 (7) is worst. Reported only when it changes. Worth an alert when it stays above 0 for minutes.")
	ProbeNode = define(Sample, "probeNode", "ms",
		"How long a probe took, with or without an answer.")
	DegradedProbe = define(Counter, "degraded.probe", "probes",
		"Probes that were given more time because of this node's own ill health.")
	DegradedTimeout = define(Counter, "degraded.timeout", "members",
		"Members declared dead although fewer than SuspicionMult-2 others had confirmed the suspicion.")
	MsgAlive = define(Counter, "msg.alive", "messages",
		"Accepted alive messages: joins, returns, refutations and new metadata.")
	MsgSuspect = define(Counter, "msg.suspect", "members",
		"Members that this node began to suspect. Many of these without deaths mean lost packets or overloaded hosts.")
	MsgDead = define(Counter, "msg.dead", "members",
		"Members that died or left.")
	NodeInstances = define(Gauge, "node.instances", "members",
		"Members known, by state (alive, suspect, dead, left), at the last push/pull.", "node_state")
	Held = define(Counter, "held", "returns",
		"Returns of flapping members, which are hidden for a while. See Config.FlapHold.")
	Lossy = define(Counter, "lossy", "members",
		"Members that this node has hidden because they lose most packets. See Config.KeepLossyMembers.")
	Withheld = define(Counter, "withheld", "members",
		"Members that this node did not suspect though their probes failed, because its local health is degraded. See Status.Doubtful.")
	Wires = define(Gauge, "wires", "streams",
		"Idle TCP connections for crash detection: usually twice Config.Wires. With fewer than 2, a crash of this node may be noticed only after seconds.")
	FalseAlarms = define(Counter, "false_alarms", "wires",
		"Crash-detection connections that closed without notice although the member is alive. Something in the network closes connections.")
	Crashes = define(Counter, "crashes", "members",
		"Members declared dead by fast crash detection, because their ports refuse connections.")
	Gossip = define(Sample, "gossip", "ms",
		"How long a round of gossip took. Package serf has no rounds while idle.")
	QueueBroadcasts = define(Sample, "queue.broadcasts", "messages",
		"Membership updates that wait to be gossiped. Reported every Config.QueueCheckInterval.")
	ZoneMembers = define(Gauge, "zone.members", "members",
		"Members in the zone of this node, while most of its gossip stays among them. At 0, Status.ZoneWarning says why it does not. Reported every Config.QueueCheckInterval, and only with Config.Zone.")
	PushPullNode = define(Sample, "pushPullNode", "ms",
		"How long a push/pull that this node began took.")
	SizeLocal = define(Gauge, "size.local", "bytes",
		"The state that this node sends in a push/pull: the Delegate's LocalState, and the member list, unless only differences are sent.")
	SyncDifferences = define(Sample, "sync.differences", "members",
		"Differences between two member lists, for each anti-entropy sync that this node began. 0: they were equal.")
	SyncRepairs = define(Counter, "sync.repairs", "comparisons",
		"Anti-entropy syncs that this node began because the checksums in probes showed that member lists differ.")
	SyncWhole = define(Counter, "sync.whole", "comparisons",
		"Anti-entropy syncs that this node began and that fell back to whole lists: these differed too much, or the other member cannot compare.")
	SizeRemote = define(Sample, "size.remote", "bytes",
		"Encrypted frames received on streams, most of them the other side's state in a push/pull.")
	TCPAccept = define(Counter, "tcp.accept", "streams",
		"Inbound TCP connections.")
	TCPConnect = define(Counter, "tcp.connect", "streams",
		"Outbound TCP connections for push/pulls.")
	TCPSent = define(Counter, "tcp.sent", "bytes",
		"Bytes sent over TCP, label headers not counted.")
	UDPSent = define(Counter, "udp.sent", "bytes",
		"Bytes sent over UDP, label headers not counted.")
	UDPReceived = define(Counter, "udp.received", "bytes",
		"Bytes received over UDP. Reported by the NetTransport only.")
	CompressAttempts = define(Counter, "compress.attempts_total", "messages",
		"Messages compressed before sending.", "algo")
	CompressSkipped = define(Counter, "compress.skipped_total", "messages",
		"Messages that did not become shorter when compressed.", "algo", "reason")
	DecompressAttempts = define(Counter, "decompress.attempts_total", "messages",
		"Compressed messages received.", "algo")
	DecompressErrors = define(Counter, "decompress.errors_total", "messages",
		"Compressed messages that could not be decompressed.", "algo")
	KeySealed = define(Counter, "key.sealed", "messages",
		"Packets and stream frames that this node has encrypted, by the id of the key. Reported every Config.QueueCheckInterval. Without SealRequired, replace a key before the sum over all members reaches 2^32.", "key")
	Dropped = define(Counter, "dropped", "events",
		"Packets, messages, streams and members that were not used, for one of the reasons below.", "reason")
	SlowCallback = define(Counter, "slow_callback", "calls",
		"Calls of AckPayload, GetBroadcasts, SelectNodes or Zone that took more than 100 ms. Packets wait for them: they must not block.")
)

func define(t Type, name, unit, help string, labels ...string) *Metric {
	return add(t, "memberlist."+name, unit, help, labels)
}

// add adds a metric to the list. Its key is a slice without spare capacity,
// because go-metrics appends to the slices that it is given.
func add(t Type, name, unit, help string, labels []string) *Metric {
	parts := strings.Split(name, ".")
	m := &Metric{Name: name, Type: t, Unit: unit, Labels: strings.Join(labels, ", "), Help: help, key: parts[:len(parts):len(parts)]}
	All = append(All, m)
	return m
}
