package logs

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
	SerfQueueDeep = lasting(warn, "serf queue is deep",
		"{queue} queue depth: {count}",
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
	SerfNotRejoined = event(debug, "former member not joined",
		"Could not join the former member {member} at {addr}: {err}")
	SerfLeaveUnheard = event(warn, "leave not confirmed",
		"Other members may not know that this node leaves, and may report it as failed: {err}",
		"`Leave` of package `serf` could not tell the others in time.",
		"Check the network. `ForceLeave` on another member corrects the status.")
	SerfNameTaken = event(fault, "name is taken, shutting down",
		"Shutting down, because the member at {addr} has the name {member} already. Give this node another NodeName",
		"This node has joined under the name of a living member (`EnableNameConflictResolution`).",
		"Give it another name.")
	SerfKeysChanged = event(info, "keyring changed",
		"Keyring changed by {member}: {query}",
		"A member has installed, chosen or removed a key.",
		"Nothing.")
	SerfSnapshotFailed = lasting(fault, "snapshot not written",
		"Failed to write the snapshot {path}: {err}. Writing is tried again; until then a restart may not find the cluster",
		"The node goes on, and writes the whole file as soon as it can.",
		"Look at the error: free space on the disk, or correct the permissions.")
	SerfSnapshotDamaged = event(warn, "snapshot has bad lines",
		"Skipped lines of the snapshot {path} that cannot be read: {count}",
		"The other lines were used.",
		"Check the disk, unless the host has lost power.")
)
