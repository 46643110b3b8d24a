package main

// row is one figure of one benchmark.
type row struct {
	what      string
	benchmark string // without the prefix "Benchmark"
	unit      string // as the benchmark reports it
}

// cpu is the processor time of all threads.
const cpu = "cpu-ns/op"

// targets has, by benchmark, the most that this library may take as a share of v0.7.0's figure.
var targets = map[string]float64{
	"Packet/plain/user":            0.5,
	"Packet/plain/send-to-address": 0.5,
	"PushPull/1000/disjoint":       0.5,
}

var rows = []row{
	{"answer a ping, default", "Packet/default/ping", cpu},
	{"answer a ping", "Packet/plain/ping-by-each", cpu},
	{"answer a ping, encrypted", "Packet/encrypted/ping", cpu},
	{"answer a ping over loopback UDP, default", "Flood", cpu},
	{"read a stale update", "Packet/plain/stale", cpu},
	{"read an update", "Packet/plain/newer", cpu},
	{"read a join", "Packet/plain/join", cpu},
	{"read a suspicion and its refutation", "Packet/plain/suspect+refute", cpu},
	{"read a packet of 20 messages", "Packet/plain/compound20", cpu},
	{"read a user message", "Packet/plain/user", cpu},
	{"of that, the benchmark", "Floor/user", cpu},
	{"`SendBestEffort`", "Packet/plain/send-to-each", cpu},
	{"`SendToAddress` of 100 bytes", "Packet/plain/send-to-address", cpu},
	{"of that, the transport", "Floor/send-to-address", cpu},
	{"`SendReliable` of 1 KB", "Reliable/plain/1KB", cpu},
	{"`SendReliable` of 1 MB", "Reliable/plain/1MB", cpu},
	{"`SendReliable` of 1 KB, default", "Reliable/default/1KB", cpu},
	{"`SendReliable` of 1 MB, default", "Reliable/default/1MB", cpu},
	{"send a gossip packet, default", "Gossip", cpu},
	{"push/pull of 1,000 new members", "PushPull/1000/disjoint", cpu},
	{"push/pull of 10,000 new members: peak heap", "PushPull/plain/disjoint", "peak-heap-bytes"},
	{"push/pull of 10,000 known members", "PushPull/plain/identical", cpu},
	{"the same, encrypted and compressed", "PushPull/encrypted+compressed/identical", cpu},
	{"`Members` of 10,000", "Readers/Members", cpu},
	{"the same during updates: wall time, 99th percentile", "Readers/MembersUnderUpdates", "p99-ns"},
	{"`NumMembers` of 10,000", "Readers/NumMembers", cpu},
	{"one message through a `TransmitLimitedQueue` of 10,000", "Queue", cpu},
	{"idle node of 100, default: garbage in a second", "Idle", "bytes/node/s"},
	{"heap for each of 10,000 members", "Heap", "heap-bytes/member"},
	{"node of 8, after 12 minutes: heap", "Living/nodes=8", "heap-bytes/node"},
	{"node of 8, after 12 minutes: heap and stacks", "Living/nodes=8", "bytes/node"},
	{"node of 64, after 12 minutes: heap", "Living/nodes=64", "heap-bytes/node"},
	{"node of 64, after 12 minutes: heap and stacks", "Living/nodes=64", "bytes/node"},
	{"node of 256, after 2 minutes: heap", "Living/nodes=256", "heap-bytes/node"},
	{"node of 256, after 2 minutes: heap and stacks", "Living/nodes=256", "bytes/node"},
}
