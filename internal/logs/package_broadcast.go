package logs

// The lines of package broadcast.
var (
	BroadcastMissed = lasting(warn, "broadcasts missed",
		"Missed broadcasts of {member} that cannot be repaired. Check whether that member or this node was cut off or overloaded",
		"Package `broadcast` calls `Missed`. The metric `memberlist.broadcast.missed` counts every call.",
		"Look for an outage, or see [the causes](troubleshooting.md#broadcasts-do-not-reach-every-member).")
)
