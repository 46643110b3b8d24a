package heal

import (
	"net/netip"
	"slices"
)

// A seed address that no member advertises may still lead to a member, such as a loopback address
// or a load balancer. This file recognizes those cases, so that problem reports and readiness do
// not show a missing member. Such an address is still retried, because it may be a tunnel to
// another part of the cluster.

// accountedFor reports for each address whether a member is reached there, even if only through
// loopback or a load balancer.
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

// asAdvertised replaces an address that means "this host" by the one that a member on this host
// would advertise. Debian resolves a host's own name to 127.0.1.1.
func (h *Search) asAdvertised(at netip.AddrPort) netip.AddrPort {
	self := h.self()
	meansThisHost := at.Addr().IsLoopback() || at.Addr().IsUnspecified()
	if !meansThisHost || self == nil || self.Addr().Addr().IsLoopback() {
		return at
	}
	return netip.AddrPortFrom(self.Addr().Addr(), at.Port())
}

// IsOwnAddress reports whether at is the advertised address of this node, or its port on the
// loopback interface.
func (h *Search) IsOwnAddress(at netip.AddrPort) bool {
	self := h.self()
	return self != nil && h.asAdvertised(at) == self.Addr()
}

// SeedReachedUnnamed records that a node has answered at the seed arg without giving its name, as
// hashicorp/memberlist does behind a load balancer. This node cannot tell when that member leaves,
// so it assumes that the seed leads to the cluster until a connection to it fails.
func (h *Search) SeedReachedUnnamed(arg string, at netip.AddrPort) {
	if s := h.seedOf(arg); s != nil {
		s.unnamed = at
	}
}

func (h *Search) leadsToCluster(s *seed) bool { return s.unnamed.IsValid() && !h.alone() }

// forgetUnnamed stops assuming that an unidentified member answers at the seed arg, or at any seed
// that has led to the address at.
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

// OnOtherNetworks returns the program's seed addresses of a kind that no current or dead member
// uses, such as IPv6 addresses in an IPv4 cluster. It returns none if this node is alone or no seed
// is a member, because those addresses may then be the only way into the cluster.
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
