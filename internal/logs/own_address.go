package logs

// The lines about the address of this node.
var (
	BridgeAdvertised = event(warn, "advertises a container bridge",
		"This node advertises {addr}, the address of the container bridge {interface}. Only this host and its containers reach it there. For a cluster of several hosts, set AdvertiseAddr",
		"The node listens on all interfaces, and the first private address of its host is on that bridge. It opens no connections to other hosts.",
		"Set `AdvertiseAddr` or `BindAddr` to the address at which the other members reach this host.")
	LoopbackAdvertised = event(warn, "advertises loopback",
		"This host has no private IP address, so this node advertises {addr}. Only members on this host reach it there. For a cluster of several hosts, set AdvertiseAddr",
		"The node listens on all interfaces, and has found no other address to advertise.",
		"Set `AdvertiseAddr` or `BindAddr` to the address at which the other members reach this host.")
)
