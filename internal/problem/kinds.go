// Package problem keeps the list of a node's current problems. Status, the log, the metrics, the
// status page and `memberlist info` all show that list.
//
// To add a problem code:
//   - Call define below, at the position that matches how serious the problem is.
//   - Raise the problem: with a Sign in the root package's problems.go if it follows from the
//     node's present state, with Line.raises in package logs, or with List.Raise and List.Clear.
//   - Test that it begins and ends, in internal/test/clustertest/problems_test.go.
//   - Run `make golden`, which writes its section of docs/troubleshooting.md.
//
// A released code never changes.
package problem

import "slices"

// Kind is one kind of problem. `make golden` writes a section of docs/troubleshooting.md for each.
type Kind struct {
	Code    string // programs and alerts match it, so it never changes
	Meaning string // for the manual
	Remedy  string
}

// All lists the kinds, the most serious first.
var All []*Kind

// The kinds.
var (
	NotMember = define("not-member",
		"The node's own settings refuse it as a member.",
		"Let CIDRsAllowed and the AliveDelegate permit this node.")
	NameTaken = define("name-taken",
		"Two nodes have the same name. The first keeps it, and both log the conflict. The duplicate's `Join` succeeds, but the others ignore it. "+
			"The duplicate keeps running. With `serf.DefaultConfig`, `serf agent` or `-disable-name-resolution=false`, it shuts down if it notices the conflict within a minute of joining.",
		"Give this node another name.")
	JoinFailed = define("join-failed",
		"The node is still alone after an attempt to [join](#a-node-cannot-join). It keeps trying. A node that is its own only seed does not report this.",
		"Check that a seed runs, and fix the cause that the error names. A cluster of one needs no seed.")
	PacketLoss = define("packet-loss",
		"The node loses most of its packets, so the members [hide it](#gray-failures) until it has recovered.",
		"Check this host's network interface, its link, and its conntrack table.")
	Isolated = define("isolated",
		"The node hears no member, or all others have failed. A node does not report this if its current list of seeds, or a host name given to `Join`, leads only to itself.",
		"Check the network and the keys of this node, and that the other members run.")
	Certificate = define("certificate-expiry",
		"An identity or TLS certificate of this node, or its TLS authority, expires within a week. With `CertFile` or a callback, this shows only in the last sixth of its lifetime.",
		"Install a new certificate, and restart the node unless CertFile or a callback supplies it. If the date is unexpected, check this host's clock.")
	NotListed = define("not-listed",
		"The members answer the node's pings, but refuse it as a member, or hide it because it [flaps](#a-member-is-flapping).",
		"Read the log of another member. After repeated failures, wait. Otherwise check this node's certificate and clock, and the members' CIDRsAllowed and AliveDelegate.")
	Unreachable = define("unreachable",
		"The node reaches the members, but they do not reach it. So it joins and fails repeatedly.",
		"Check the advertised address and port, and open the port for UDP and TCP. If the host's address has changed, restart the node.")
	UDPBlocked = define("udp-blocked",
		"The node stays a member through TCP pings, but misses gossip and user events.",
		"Open the port for UDP, in both directions, and check for heavy packet loss.")
	TCPBlocked = define("tcp-blocked",
		"Joins, member-list syncs and reliable messages fail. A node learns of a blocked inbound port from the next member that tries to connect, "+
			"which takes one push/pull interval on average. Members of `hashicorp/memberlist` do not tell it.",
		"Open the port for TCP, in both directions. With TLS, first check this node's certificate and authorities: the log says why handshakes fail.")
	SyncFailed = define("sync-failed",
		"Push/pulls with different members fail in a row, so the member list and the shared state can go stale. It shows after about two minutes, or sooner if the shared state is too large.",
		"Fix the cause that the error names. For timeouts, check firewalls, the MTU and TCPTimeout.")
	Socket = define("socket-error",
		"The node cannot open or accept connections, or read packets. An agent without free file descriptors cannot answer `memberlist info`, so read its log.",
		"Fix the cause that the error names, such as the limit on open files (ulimit -n, or LimitNOFILE with systemd).")
	NoSeed = define("no-seed",
		"None of this node's seeds is a member, or their source keeps failing, so the cluster may have [split](#members-disagree-or-the-cluster-has-split). Without `seeds.Follow` or `memberlist agent`, the report [can be wrong](limits.md#seeds), and `Forget` clears it.",
		"Check the addresses of the seeds, and that they run and are reachable.")
	SeedMissing = define("seed-missing",
		"A seed of `seeds.Follow` or `memberlist agent -join` has been outside the cluster for [90 s or more](limits.md#seeds). That node does not answer, or the cluster has [split](#members-disagree-or-the-cluster-has-split).",
		"Fix the cause that the error names, such as different keys or a firewall. If that node is gone for good, take it out of the seeds.")
	Degraded = define("degraded",
		"The node's probes keep failing or are late, so it is slower to suspect others.",
		"Check this host for CPU throttling, swapping, packet loss and blocked UDP. Also check that no other host has this node's advertised address, as all Vagrant machines have 10.0.2.15.")
	SlowProgram = define("slow-program",
		"A callback has blocked for 10 s, or the program or an agent's handler takes events or messages too slowly.",
		"Let callbacks and handlers return quickly, and keep reading event channels.")
	SlowDetection = define("slow-crash-detection",
		"A crash of this node would be [detected slowly](#a-crash-is-detected-slowly), because of the network.",
		"Let members open direct TCP connections to each other, without a proxy or a rule against an MSS of 600. Or accept this, and set Wires to -1.")
	Keys = define("key-error",
		"The node cannot reload its encryption keys or TLS files, or cannot sign with its identity key.",
		"Repair the file or the source of the key before a rotation or a restart.")
	MemberRefused = define("member-refused",
		"This node refuses another one because of its identity or its version of the encryption.",
		"Read this node's log for the reason. Check both clocks and that member's certificate. If its encryption is older, use SealPreferred until all members have it.")
	WeakProtection = define("weak-protection",
		"A protection is configured but has no effect, as in the middle of [enabling encryption](encryption.md). Or an agent lets any host run its handlers.",
		"Finish the setup: give all members a key, refuse plaintext, and set an authority where certificates are used.")
	NoZone = define("no-zone",
		"[Zones](scale.md#zones) are configured, but this node has none.",
		"Put the zone into this node's metadata or tags.")
	Storage = define("storage-error",
		"The snapshot or the agent's tags file cannot be written (disk full, or read-only). The node keeps running, but a restart would load older state.",
		"Free disk space, or correct the path and its permissions. For the tags file, then reload the agent.")
	Reload = define("reload-failed",
		"The agent keeps its previous settings, and a restart may fail.",
		"Correct the settings, and reload again.")
)

func define(code, meaning, remedy string) *Kind {
	All = append(All, &Kind{code, meaning, remedy})
	return All[len(All)-1]
}

// Remedy returns the remedy for a code, or "".
func Remedy(code string) string {
	if i := slices.IndexFunc(All, func(k *Kind) bool { return k.Code == code }); i >= 0 {
		return All[i].Remedy
	}
	return ""
}
