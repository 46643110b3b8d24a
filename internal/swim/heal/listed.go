package heal

import (
	"net/netip"
	"slices"
)

// A program may keep a list of seeds, and pass to Join only those that are not members yet. This
// file determines which seeds are members, both for that list and for the arguments of Join.

// ListSeeds stores the program's list of seeds, and returns for each address whether a member is
// there. An invalid address represents a seed whose name could not be resolved. In that case the
// members in the previous list are kept, because that seed may be one of them.
func (h *Search) ListSeeds(addrs []netip.AddrPort) map[netip.AddrPort]bool {
	listed := slices.Clone(addrs)
	if slices.Contains(addrs, netip.AddrPort{}) {
		for at, isMember := range h.occupied(h.listed) {
			if isMember && !slices.Contains(addrs, at) {
				listed = append(listed, at)
			}
		}
	}
	h.listed = listed
	return h.occupied(addrs)
}

// occupied returns for each address whether an alive or suspect member has it, or has answered
// there.
func (h *Search) occupied(addrs []netip.AddrPort) map[netip.AddrPort]bool {
	found := make(map[netip.AddrPort]bool, len(addrs))
	for _, at := range addrs {
		found[at] = false
	}
	mark := func(at netip.AddrPort) {
		if _, wanted := found[at]; wanted && at.IsValid() {
			found[at] = true
		}
	}
	for _, m := range h.table.All() {
		if !m.Gone() {
			mark(m.Addr())
		}
	}
	lostAll := len(h.lost) > 0 && h.alone()
	for i := range h.seeds {
		s := &h.seeds[i]
		for _, r := range s.nodes {
			// A seed address may be a load balancer that once led to this node itself. Do not count
			// that as a member there if this node has lost all others and its last attempt found
			// nobody. The address may still lead to the lost members.
			outdated := r.name == h.p.Name && !s.occupied && lostAll
			if !r.advertised && !h.isAway(r) && !outdated {
				mark(r.at)
			}
		}
	}
	return found
}

// NoSeed reports whether this node has seeds, but none of them is an alive or suspect member. This
// node itself qualifies as such a member.
func (h *Search) NoSeed() bool {
	addrs := slices.Clip(h.listed)
	for i := range h.seeds {
		s := &h.seeds[i]
		isThere := func(r seedNode) bool { return !h.isAway(r) && !h.hasMovedFrom(s, r) }
		if slices.ContainsFunc(s.nodes, isThere) || h.leadsToCluster(s) {
			return false
		}
		addrs = append(addrs, s.Addr)
	}
	if len(addrs) == 0 || h.leaving {
		return false
	}
	for _, isMember := range h.accountedFor(addrs) {
		if isMember {
			return false
		}
	}
	return true
}

// hasMovedFrom reports whether r, a member once found at the seed s, now has another address. r
// must be alive or suspect. The result is false if s is a host name or a load balancer, because
// these follow a member to its new address.
func (h *Search) hasMovedFrom(s *seed, r seedNode) bool {
	return s.Addr.IsValid() && r.advertised && h.table.Named(r.name).Addr() != r.at
}

// OnlyOwnSeeds reports whether a lone node has seeds, and all of them lead to the node itself. If
// the program has a list of seeds, that list is used instead of the arguments of Join.
func (h *Search) OnlyOwnSeeds() bool {
	if isMember := h.Listed(); isMember != nil {
		return !slices.ContainsFunc(h.listed, func(at netip.AddrPort) bool { return !isMember[at] })
	}
	expectsOthers := func(s seed) bool {
		// If members were declared dead, this node still expects them, unless the seed is a host
		// name that now leads only to this node. An IP address cannot show that they are gone.
		silentAboutLost := s.Addr.IsValid() && len(h.lost) > 0
		return !s.had(h.p.Name) || silentAboutLost
	}
	return len(h.seeds) > 0 && !slices.ContainsFunc(h.seeds, expectsOthers)
}

// Listed reports for each of the program's seed addresses whether a member is reached there, even
// one that is left out of Members.
func (h *Search) Listed() map[netip.AddrPort]bool {
	if len(h.listed) == 0 {
		return nil
	}
	return h.accountedFor(h.listed)
}
