package logs

import "net"

// From returns "from=<addr>", which is how log lines name a peer. addr may be nil.
func From(addr net.Addr) string {
	if addr == nil {
		return FromText("")
	}
	return FromText(addr.String())
}

// FromText is From for an address in text form, which may come from the network.
func FromText(addr string) string {
	if addr == "" {
		return "from=<unknown address>"
	}
	return "from=" + Escape(addr)
}
