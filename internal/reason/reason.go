// Package reason lists the reasons for dropping a packet, a message or a stream, or for refusing a
// member. Logs, metrics and the manual print them. It also declares the errors that several
// packages of internal/shell return.
package reason

// Reason is why something was dropped. Its String is the label "reason" of the metric
// memberlist.dropped.
type Reason uint8

const (
	// Whole packets and streams that are dropped before a message is read.

	Label Reason = iota
	Decrypt
	UnknownKey
	Replay
	Unproven
	OldSealing
	SealVersion
	NotEncrypted
	Encrypted
	Checksum
	Truncated
	Malformed
	OtherProtocol
	Decompression
	Stream
	TooManyStreams
	Comparison
	Handshake
	Certificate
	OwnCertificate

	// Messages that are decoded and then dropped.

	OtherNode
	QueueFull
	BadRecord
	BadAccusation
	Incarnation
	UnknownParties
	TooManyRelays
	Wire
	LogRequest
	Signature
	TooManySignatures
	Hearsay
	Channel
	NoChannel

	// Members that are not added to the member list.

	Version
	OtherCluster
	NotMember
	Address
	Delegate
	TableFull
	TooManyNewcomers
	NoIdentity
	Authority
	Expired
	ShorterCertificate
	OwnIdentity

	// Packets of this node that are dropped before they are sent.

	Unsent

	count
)

// Error is an error that names its reason.
type Error struct {
	Reason Reason
	Text   string
}

func (e *Error) Error() string { return e.Text }

// All returns every reason.
func All() []Reason {
	all := make([]Reason, count)
	for r := range all {
		all[r] = Reason(r)
	}
	return all
}

// String returns the name, in lower case.
func (r Reason) String() string { return list[r].name }

// Meaning explains to an operator what was dropped, and why.
func (r Reason) Meaning() string { return list[r].meaning }

// Advice says what an operator can do about it.
func (r Reason) Advice() string { return list[r].advice }

const (
	sameKeys  = "Give all members the same keys: add a key everywhere before it is used anywhere."
	probably  = "Probably a non-member, or a program that is not a memberlist. Check who can reach the port."
	harmless  = "Nothing, unless it goes on: the cluster repeats its messages."
	wrongNode = "Nothing, if a member has just moved. Otherwise two members advertise one address: check AdvertiseAddr."
)

var list = [count]struct{ name, meaning, advice string }{
	Label: {"label",
		"The packet or stream has another label than Config.Label, or none.",
		"Give all members the same label. If two clusters can reach each other, this keeps them apart, as it should."},
	Decrypt: {"decrypt",
		"No key in the Keyring opens it: another key, another label, a change on the way or, in encryption version 2, another recipient.", sameKeys},
	UnknownKey: {"unknown key",
		"It is in encryption version 2, under a key that is not in the Keyring. The log names the id of the key.", sameKeys},
	Replay: {"replay",
		"The packet has arrived before or is too old, or the frame belongs to another stream.",
		"Nothing, if the network duplicates packets or this node was stopped. Otherwise somebody replays old packets: check who can reach the port."},
	Unproven: {"unproven",
		"The time in the packet is more than 30 s from this node's clock, and the sender has not answered a challenge.",
		"If the sender is a member, set both clocks. Otherwise somebody replays old packets: check who can reach the port."},
	OldSealing: {"old sealing",
		"It is in encryption version 0 or 1, and this node has SealRequired.",
		"Give the sender SealPreferred or SealRequired. With SealPreferred a few of these are normal."},
	SealVersion: {"encryption version",
		"The packet or stream says that it is encrypted in a way that this node does not know. Packets in plaintext look like this too.",
		sameKeys},
	NotEncrypted: {"not encrypted",
		"The stream is in plaintext, and this node has keys and GossipVerifyIncoming.", sameKeys},
	Encrypted: {"encrypted",
		"The stream is encrypted, and this node has no key.", sameKeys},
	Checksum: {"checksum",
		"The packet was changed on its way: its checksum is wrong.",
		"Look for a faulty network card, cable or memory if this goes on."},
	Truncated: {"truncated",
		"The stream ended in the middle of a message.",
		"Look for a crashed member, a timeout (Config.TCPTimeout), or something between the members that cuts connections."},
	Malformed: {"malformed",
		"The bytes are not what the protocol allows. To a node without keys, encrypted packets look like this too.",
		"If the sender is a member, give both the same keys. Otherwise check who can reach the port."},
	OtherProtocol: {"other protocol",
		"The TCP connection carries another protocol, such as HTTP or TLS.",
		"Point metrics scrapes and health checks at an HTTP port, not at the gossip port. If the sender is a member, give both the same transport."},
	Decompression: {"decompress",
		"The packet would decompress to more than this node has time for at the moment.",
		"Members do not send such packets. Check who can reach the port."},
	Stream: {"stream",
		"The stream failed for another reason, which the log names.",
		"Check the other host, packet loss, and that the port is open for TCP."},
	TooManyStreams: {"too many streams",
		"The TCP connection was closed at once, because too many wait already, in all or from its host.",
		"Look for a host that opens streams and does not use them."},
	Comparison: {"comparison",
		"In an anti-entropy sync, the other side sent a message that is malformed or out of turn, or asked for more than a whole member list would cost.", probably},
	Handshake: {"handshake",
		"A connection of tlstransport or quictransport ended in its handshake, or the other end speaks another protocol.",
		"Give all members the same transport. If the address is not a member's, check who can reach the port."},
	Certificate: {"certificate",
		"The TLS certificate of the other end is missing, from another authority, expired, or for another name or use.",
		"If the address in the log is a member's, replace its certificate: the log says what is wrong with it."},
	OwnCertificate: {"own certificate",
		"The other end refuses the TLS certificate of this node.",
		"If the address in the log is a member's, check the dates, the authority and the names of this node's certificate."},

	OtherNode: {"other node",
		"The ping is for a node with another name.", wrongNode},
	LogRequest: {"log request",
		"A ping asks for the probe log, but is malformed, does not come from the host of a member, or comes too often.",
		"Let at most four members draw the latency map at a time. Members behind address translation cannot draw it."},
	Wire: {"wire",
		"The request for a crash-detection connection (Config.Wires) comes from a non-member, or this node accepts no more.",
		"Nothing while members join or leave: the other node asks again."},
	QueueFull: {"queue full",
		"The user message found too many others waiting for Delegate.NotifyMsg.",
		"Make NotifyMsg return sooner, or for UDP raise Config.HandoffQueueDepth."},
	BadRecord: {"bad record",
		"The alive message has incarnation 0, an invalid address, no name, or a name or metadata that is too long.", probably},
	BadAccusation: {"bad accusation",
		"The suspect or dead message does not name the member, or the name of its sender is too long. Or too many members are reported to lose packets.", probably},
	Incarnation: {"incarnation",
		"The message gives a member an incarnation that it cannot have reached, or at which it could not refute.",
		"If the log names a member, set the clocks of both hosts; if that member's clock was ahead, stop it for a minute. Otherwise check who can reach the port."},
	UnknownParties: {"unknown parties",
		"The request for an indirect ping is from and about non-members, or its target has no valid address. Or a report of packet loss is from or about a node that is not a known member.", harmless},
	TooManyRelays: {"too many relays",
		"The request for an indirect ping found too many others in progress.", harmless},
	Signature: {"signature",
		"The record or leave message of a member has a wrong signature.",
		"Look for a node with the cluster's key that changes what others say."},
	TooManySignatures: {"too many signatures",
		"The record's signature was not checked, because this node has checked 1,000 in this second.",
		"Nothing, if thousands of members are starting: the next push/pulls bring the rest. Otherwise look for a node that floods this one."},
	Hearsay: {"hearsay",
		"The record would change a member that has a key, and that key has not signed it. This node asks the member.",
		"Nothing, if it is rare or some members run hashicorp/memberlist. Otherwise look for a node that speaks for others."},
	Channel: {"channel",
		"A message of the Channel found too many others waiting, or the transport has failed to send it.",
		"Nothing, if a member has just failed. Otherwise read the log line, which has the cause."},
	NoChannel: {"no channel",
		"The message is for a Channel, and this node has none open, or for a layer that it does not know.",
		"Nothing, if this node has just restarted or closed its channel."},

	Unsent: {"unsent",
		"An outbound packet has waited behind a write or a dial that blocked and failed.",
		"Nothing, if a member has just failed."},

	Version: {"version",
		"The member has no protocol versions, or contradictory ones, or none in common with this node.",
		"Check what Config.ProtocolVersion and the DelegateProtocol settings are there."},
	OtherCluster: {"other cluster",
		"A node of another cluster has sent its member list, or has the address of a lost member or one given to Join. This node has not joined it.",
		"Call Join if the two clusters should be one. Otherwise give each its own Label."},
	NotMember: {"not a member",
		"An update about an unknown member, or about a member's new address, came from a host where no member is.",
		"Nothing, unless it goes on. Then another cluster, or another non-member, sends to this node."},
	Address: {"address",
		"The member's address, or that of the sender, is outside Config.CIDRsAllowed.",
		"Add the network to CIDRsAllowed if the member is welcome."},
	Delegate: {"delegate",
		"The program's AliveDelegate refused the member, or its MergeDelegate a join.",
		"Read the log line: it has the error that the delegate returned."},
	TableFull: {"table full",
		"The member would be one more than this node can remember.", probably},
	TooManyNewcomers: {"too many newcomers",
		"The member is unknown, and gossip or push/pulls have brought thousands of unknown members within a minute.",
		"Nothing, if thousands of members are starting: the next push/pulls bring the rest. Otherwise somebody invents members."},
	NoIdentity: {"no identity",
		"The member shows no key of its own, or no certificate, and this node has Identity.Require.",
		"Give that member an Identity, with a certificate if the cluster has an authority."},
	Authority: {"authority",
		"The member's certificate is not from one of Identity.Authorities, or is for another name, key or label.",
		"Let the cluster's authority sign that member's name and key, or add its authority on all members."},
	Expired: {"expired",
		"The member's certificate has expired.",
		"Give that member a new certificate and restart it, or set the clock of the node that refuses it."},
	ShorterCertificate: {"shorter certificate",
		"The member has a new key and address, and its certificate ends before that of its former key.",
		"Sign the new key with a later end, or wait until the former member is forgotten. If no key was replaced, somebody uses an old one."},
	OwnIdentity: {"own identity",
		"The node that this one wants to join refuses its Identity.",
		"Give this node an Identity, with a valid certificate if the cluster has an authority."},
}
