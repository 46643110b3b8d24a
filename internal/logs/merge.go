package logs

// JoinRefused is the line of the node whose MergeDelegate has refused a node that called it.
var JoinRefused = lasting(warn, "join refused",
	"Refused the join from {addr}: {err}",
	"The program's `MergeDelegate` has refused the members of the other node.",
	"Look at the error, which is the delegate's. If the two should stay apart, take this node out of the seeds of the other.")
