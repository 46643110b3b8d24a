package swim

import (
	"net/netip"
	"slices"
)

// A program may keep a list of seeds, and give only those to Join that are no members. This file says which seeds
// are members, of that list and of the arguments of Join.

// ListSeeds takes the program's list of seeds, and returns for each address whether a member is there. An invalid
// address stands for a seed that was not found. It may be one of the members that were listed before, so these stay listed.
func (c *Core) ListSeeds(addrs []netip.AddrPort) map[netip.AddrPort]bool {
	listed := slices.Clone(addrs)
	if slices.Contains(addrs, netip.AddrPort{}) {
		for at, isMember := range c.occupied(c.heal.listed) {
			if isMember && !slices.Contains(addrs, at) {
				listed = append(listed, at)
			}
		}
	}
	c.heal.listed = listed
	return c.occupied(addrs)
}

// occupied returns for each address whether a living member has it, or has answered there.
func (c *Core) occupied(addrs []netip.AddrPort) map[netip.AddrPort]bool {
	found := make(map[netip.AddrPort]bool, len(addrs))
	for _, at := range addrs {
		found[at] = false
	}
	mark := func(at netip.AddrPort) {
		if _, wanted := found[at]; wanted && at.IsValid() {
			found[at] = true
		}
	}
	for _, m := range c.table.all {
		if !m.gone() {
			mark(m.node.addr())
		}
	}
	for i := range c.heal.seeds {
		s := &c.heal.seeds[i]
		for _, r := range s.residents {
			if !r.advertised && !c.isAway(r) {
				mark(r.at)
			}
		}
	}
	return found
}

// NoSeed reports whether this node has seeds, and none of them is a living member. This node counts too.
func (c *Core) NoSeed() bool {
	addrs := slices.Clip(c.heal.listed)
	for i := range c.heal.seeds {
		s := &c.heal.seeds[i]
		isThere := func(r resident) bool { // a member that has moved is still behind its host name
			return !c.isAway(r) && (!s.Addr.IsValid() || !r.advertised || c.table.named(r.name).node.addr() == r.at)
		}
		if slices.ContainsFunc(s.residents, isThere) {
			return false
		}
		addrs = append(addrs, s.Addr)
	}
	if len(addrs) == 0 || c.leaving {
		return false
	}
	for _, isMember := range c.occupied(addrs) {
		if isMember {
			return false
		}
	}
	return true
}
