package heal

import (
	"net/netip"
	"slices"
)

// A program may keep a list of seeds, and give only those to Join that are no members. This file says which seeds
// are members, of that list and of the arguments of Join.

// ListSeeds takes the program's list of seeds, and returns for each address whether a member is there. An invalid
// address stands for a seed that was not found. It may be one of the members that were listed before, so these stay listed.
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

// occupied returns for each address whether a living member has it, or has answered there.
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
			// A balancer that once led to this node does not show that the lost members are gone for good.
			outdated := r.name == h.p.Name && !s.occupied && lostAll
			if !r.advertised && !h.isAway(r) && !outdated {
				mark(r.at)
			}
		}
	}
	return found
}

// NoSeed reports whether this node has seeds, and none of them is a living member. This node counts too.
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

// hasMovedFrom reports whether s no longer leads to r, which must not be away. A member with a new
// address is still behind its host name or balancer.
func (h *Search) hasMovedFrom(s *seed, r seedNode) bool {
	return s.Addr.IsValid() && r.advertised && h.table.Named(r.name).Addr() != r.at
}

// OnlyOwnSeeds reports whether a node that is alone has seeds, and is at each of them. The program's list
// overrules the arguments of Join.
func (h *Search) OnlyOwnSeeds() bool {
	if isMember := h.Listed(); isMember != nil {
		return !slices.ContainsFunc(h.listed, func(at netip.AddrPort) bool { return !isMember[at] })
	}
	expectsOthers := func(s seed) bool {
		silentAboutLost := s.Addr.IsValid() && len(h.lost) > 0 // only a host name can say that the others are gone for good
		return !s.had(h.p.Name) || silentAboutLost
	}
	return len(h.seeds) > 0 && !slices.ContainsFunc(h.seeds, expectsOthers)
}

// Listed returns for each address of the program's list whether no member is missing there. A hidden member is not missing.
func (h *Search) Listed() map[netip.AddrPort]bool {
	if len(h.listed) == 0 {
		return nil
	}
	return h.accountedFor(h.listed)
}
