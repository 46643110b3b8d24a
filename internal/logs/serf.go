package logs

import "github.com/swimguard/memberlist/internal/problem"

// The lines of package serf.
var (
	SerfMember = event(info, "member event",
		"{event}: {member} {addr}",
		"Package `serf`: a member has joined, left, failed or changed, or was reaped.",
		"Nothing.").aboutAny()
	SerfDropped = lasting(warn, "serf message dropped",
		"Dropped ({reason}): {what}. {advice}",
		"Package `serf` has dropped a message or an event. The metric `serf.dropped` counts these.",
		"Follow the advice in the line.")
	SerfStalled = lasting(warn, "program takes no events",
		"The program has taken no event for {duration}, and later ones wait. Check that it reads EventCh, and that its handlers return",
		"The node goes on. If too many user events and queries pile up, it drops them.",
		"Look at the program's goroutines.").raises(problem.SlowProgram, recurring)
	SerfQueueDeep = lasting(warn, "serf queue is deep",
		"{queue} queue depth: {count}. Gossip is behind; if that lasts, send fewer events and queries",
		"At least `QueueDepthWarning` messages wait for gossip.",
		"Send fewer events and queries.")
	SerfSendFailed = lasting(warn, "reply not sent",
		"Failed to send to {member}: {err}",
		"An ack, an answer or a reminder of a query was not sent.",
		"Look at the error.")
	SerfRejoined = event(info, "joined a former member",
		"Joined the former member {member} at {addr}",
		"The member had failed, or is from the snapshot.",
		"Nothing.")
	SerfOtherCluster = lasting(warn, "former member is among strangers",
		"The former member {member} runs again at {addr}, among unknown members, and is not joined. If that is this cluster, call Join with this address; otherwise ForceLeave",
		"Its name and address may belong to another cluster now.",
		"If that is this cluster, `Join` the address. Otherwise call `ForceLeave`, or run `memberlist forget`.")
	SerfNotRejoined = event(debug, "former member not joined",
		"Could not join the former member {member} at {addr}: {err}")
	SerfLeaveUnconfirmed = event(warn, "leave not confirmed",
		"Other members may not know that this node leaves, or may miss its last events: {err}",
		"`Leave` of package `serf` could not tell the others in time.",
		"Check the network, or raise `BroadcastTimeout`. If the others report a failure, `ForceLeave` corrects that.")
	SerfNameTaken = event(fault, "name is taken, shutting down",
		"Shutting down, because the member at {addr} has the name {member} already. Give this node another NodeName",
		"This node has joined under the name of a living member (`EnableNameConflictResolution`).",
		"Give it another name.")
	SerfKeysChanged = event(info, "key request obeyed",
		"Obeyed the key request of {member}: {query}",
		"A member has installed, chosen or removed a key.",
		"Nothing.").aboutAny()
	SerfKeysNotChanged = event(warn, "key request failed",
		"Failed to {query}: {err}",
		"A member has asked this node to install, choose or remove a key. The keys have not changed.",
		"Install a key on all members before it is used, and use another key before it is removed.").with("member")
	SerfSnapshotFailed = lasting(fault, "snapshot not written",
		"Failed to write the snapshot {path}: {err}. Writing is tried again; until then a restart may not find the cluster",
		"The node goes on, and writes the whole file as soon as it can.",
		"Look at the error: free space on the disk, or correct the permissions.").raises(problem.Storage, recurring)
	SerfSnapshotShared = lasting(warn, "snapshot has another writer",
		"Another writer has changed the snapshot {path}. Each node needs a file of its own",
		"This node has written the whole file again. After a restart it may read the members and clocks of the other node.",
		"Give each node its own `SnapshotPath`.")
	SerfSnapshotDamaged = event(warn, "snapshot has bad lines",
		"Skipped lines of the snapshot {path} that cannot be read: {count}. A copy of the old file has the suffix .bad",
		"The other lines were used. A copy of the old file has the suffix `.bad`.",
		"Check that `SnapshotPath` names the right file, and the disk.")
	SerfSnapshotNotCopied = event(warn, "snapshot has bad lines and no copy",
		"Skipped lines of the snapshot {path} that cannot be read: {count}. The old file could not be copied: {err}",
		"If the file names a living member, the skipped lines will be lost. Otherwise it may be another program's, and no snapshot is written until it can be copied, or is deleted.",
		"Look at the error: free space on the disk, or correct the permissions.")
)

// These lines begin like those of hashicorp/serf and have their levels, because operators and
// programs search for them.
var (
	SerfNoLeave = event(warn, "shutdown without a leave",
		"Shutdown without a Leave",
		"Members that list this node will report it as failed.",
		"Call `Leave` first, unless the node is going to return, or has lost its name to another.")
	SerfConflict = lasting(warn, "name conflict",
		"Name conflict for '{member}' both {known} and {claimed} are claiming",
		"Two other nodes have this name.",
		"Give one of them another name.")
	SerfOwnConflict = lasting(fault, "node name conflicts",
		"Node name conflicts with another node at {addr}. Give one of them another name",
		"That node has the same `NodeName` as this one.",
		"Give one of them another name.")
	SerfReconnecting = lasting(info, "trying a failed member",
		"attempting reconnect to {member} {addr}",
		"This node checks whether a failed member is back.",
		"Nothing.")
	SerfSnapshotJoining = lasting(info, "trying a member of the snapshot",
		"Attempting re-join to previously known node: {member}: {addr}",
		"This node has restarted, and looks for its cluster.",
		"Nothing.")
	SerfSnapshotJoined = event(info, "rejoined from the snapshot",
		"Re-joined to previously known node: {member}: {addr}",
		"This node has restarted, and has found its cluster.",
		"Nothing.")
	SerfSnapshotNotJoined = event(warn, "no member of the snapshot joined yet",
		"Failed to re-join any previously known node. This node keeps trying",
		"Each member of the snapshot was tried. This is normal for the first node of a cluster that restarts.",
		"If other members are running, check the network, or join one of them.")
)
