package heal

import (
	"net/netip"
	"slices"
)

// An address that no member has is not always a missing member. The rules of this file are for problems and readiness
// only. Such an address is still tried, because it may be a tunnel to another part of the cluster.

// accountedFor is occupied, and also counts the addresses that stand for a member indirectly.
func (h *Search) accountedFor(addrs []netip.AddrPort) map[netip.AddrPort]bool {
	both := make([]netip.AddrPort, 0, 2*len(addrs))
	for _, at := range addrs {
		both = append(both, at, h.asAdvertised(at))
	}
	occupied := h.occupied(both)
	for i := range h.seeds {
		if s := &h.seeds[i]; h.leadsToCluster(s) {
			occupied[s.unnamed] = true
		}
	}
	found := make(map[netip.AddrPort]bool, len(addrs))
	for _, at := range addrs {
		found[at] = occupied[at] || occupied[h.asAdvertised(at)]
	}
	return found
}

// asAdvertised replaces an address that means "this host" by the one that a member on this host would advertise.
// Debian resolves a host's own name to 127.0.1.1.
func (h *Search) asAdvertised(at netip.AddrPort) netip.AddrPort {
	self := h.self()
	meansThisHost := at.Addr().IsLoopback() || at.Addr().IsUnspecified()
	if !meansThisHost || self == nil || self.Addr().Addr().IsLoopback() {
		return at
	}
	return netip.AddrPortFrom(self.Addr().Addr(), at.Port())
}

// IsOwnAddress reports whether at is the advertised address of this node, or its port on the loopback interface.
func (h *Search) IsOwnAddress(at netip.AddrPort) bool {
	self := h.self()
	return self != nil && h.asAdvertised(at) == self.Addr()
}

// SeedReachedUnnamed is SeedReached for an answer that does not show its sender: that of v0.7.0 behind a balancer.
// No departure can be tied to such a seed, so the answer counts until an attempt fails.
func (h *Search) SeedReachedUnnamed(arg string, at netip.AddrPort) {
	if s := h.seedOf(arg); s != nil {
		s.unnamed = at
	}
}

func (h *Search) leadsToCluster(s *seed) bool { return s.unnamed.IsValid() && !h.alone() }

// forgetUnnamed drops the last answer of the seed arg, and of each host name that has led to the address at.
func (h *Search) forgetUnnamed(arg string, at netip.AddrPort) {
	for i := range h.seeds {
		if s := &h.seeds[i]; s.Arg == arg || s.unnamed == at {
			s.unnamed = netip.AddrPort{}
		}
	}
}

// network is a kind of IP address.
type network struct{ v4, linkLocal bool }

func networkOf(at netip.AddrPort) network {
	return network{at.Addr().Is4(), at.Addr().IsLinkLocalUnicast()}
}

// OnOtherNetworks returns the listed addresses of a kind that no known or lost member has, such as the AAAA records of
// hosts whose members listen on IPv4. That needs other members and a seed among them, or the addresses may be the only way in.
func (h *Search) OnOtherNetworks() []netip.AddrPort {
	used := map[network]bool{}
	var missing []netip.AddrPort
	for at, isMember := range h.Listed() {
		if isMember {
			used[networkOf(h.asAdvertised(at))] = true
		} else if at.IsValid() {
			missing = append(missing, at)
		}
	}
	if len(missing) == 0 || len(used) == 0 || h.alone() {
		return nil
	}
	for _, m := range h.table.All() {
		used[networkOf(m.Addr())] = true
	}
	for _, l := range h.lost {
		used[networkOf(l.node.AddrPort())] = true
	}
	return slices.DeleteFunc(missing, func(at netip.AddrPort) bool { return used[networkOf(h.asAdvertised(at))] })
}
