package swim

import (
	"net/netip"
	"slices"
	"time"
)

// Seeds are the addresses that the program gave to Join. This node tries them again, so
// that nodes that start with the same seeds end in one cluster, whatever the order in
// which they start, and whatever DNS says at first.
//
//	this node is alone                            Join continues
//	it has had other members for joinTime at most Join continues
//	later                                         a seed that never answered is a hint
//
// "Join continues" means that this node merges the table that it finds, because the
// program has asked for that. A hint is treated like a lost member: this node looks at
// the other table first, because by now the address may belong to another cluster. For the
// same reason an IP address that has answered once is only a hint, and only for a node
// that is alone. A host name is looked up each time, so it stands for the right nodes. So does
// the address of a balancer.
const (
	// joinTime is how long Join continues in a node that has found other members. Nodes
	// that start together may first find each other in pairs, and the pairs have to find each
	// other too. Nodes of one deployment may start minutes apart: ten minutes is the time
	// after which Kubernetes calls a deployment failed.
	joinTime = 10 * time.Minute

	// maxSeeds is how many seeds are remembered. A new one replaces the oldest.
	maxSeeds = 256
)

// Seed is an address that the program gave to Join.
type Seed struct {
	Arg      string         // as the program wrote it
	Addr     netip.AddrPort // invalid if Arg has a host name, or stands for a balancer
	Answered bool           // another node has answered there
}

type seed struct {
	Seed
	active time.Time // joinTime begins here: when Join ended, or this node was alone last
	since  time.Time // HealFor begins here: when Join ended, or this node lost its last member
}

// RememberSeeds takes the addresses that a call of Join was given.
func (c *Core) RememberSeeds(now time.Time, seeds []Seed) {
	for _, s := range seeds {
		c.dropSeed(s.Arg)
		if len(c.heal.seeds) == maxSeeds {
			c.heal.seeds = slices.Delete(c.heal.seeds, 0, 1)
		}
		next := seed{Seed: Seed{Arg: s.Arg, Addr: s.Addr}, active: now, since: now}
		if s.Answered {
			c.seedAnswered(&next)
		}
		c.heal.seeds = append(c.heal.seeds, next)
	}
	c.hurryHeal(now)
}

// seedAnswered notes that a node has answered at the address of a seed. If no member has this
// address, it is probably that of a balancer. Another member may answer there next time, so
// the seed is treated like a host name.
func (c *Core) seedAnswered(s *seed) {
	if c.Alone() {
		return // this node has reached itself
	}
	s.Answered = true
	if !slices.ContainsFunc(c.table.all, func(m *member) bool { return m.node.addr() == s.Addr }) {
		s.Addr = netip.AddrPort{}
	}
}

func (c *Core) dropSeed(arg string) {
	c.heal.seeds = slices.DeleteFunc(c.heal.seeds, func(s seed) bool { return s.Arg == arg })
}

// isSeed reports whether the program gave the address that d has reached to Join.
func (c *Core) isSeed(d *pendingDial, at netip.AddrPort) bool {
	return d.kind == DialSeed || slices.ContainsFunc(c.heal.seeds, func(s seed) bool { return s.Addr == at })
}

// Alone reports whether no other member is alive or suspect.
func (c *Core) Alone() bool {
	others := c.table.live()
	if c.self != nil && !c.self.gone() {
		others--
	}
	return others == 0
}

// howToTry says whether a seed is worth an attempt now. peek says that it is only a hint.
func (c *Core) howToTry(now time.Time, s *seed) (try, peek bool) {
	switch alone := c.Alone(); {
	case s.Answered && s.Addr.IsValid():
		return alone, true
	case alone || now.Sub(s.active) < joinTime:
		return true, false
	default:
		return !s.Answered, true
	}
}

func (c *Core) wantsSeed(now time.Time) bool {
	return slices.ContainsFunc(c.heal.seeds, func(s seed) bool {
		try, _ := c.howToTry(now, &s)
		return try
	})
}

// trySeed tries a random seed among those that are worth it. There must be one.
func (c *Core) trySeed(now time.Time) {
	var worth []*seed
	for i := range c.heal.seeds {
		if try, _ := c.howToTry(now, &c.heal.seeds[i]); try {
			worth = append(worth, &c.heal.seeds[i])
		}
	}
	s := worth[c.rng.IntN(len(worth))]
	_, peek := c.howToTry(now, s)
	c.heal.dialing = true
	c.dial(now, Dial{Kind: DialSeed, To: Endpoint{Host: s.Arg}, Peek: peek}, nil)
}

// seedTried handles the end of an attempt. ok says that another node has answered, or that
// the seed stands for a member. That member may be invented, so it must have answered too.
func (c *Core) seedTried(arg string, ok bool) {
	c.heal.dialing = false
	for i := range c.heal.seeds {
		s := &c.heal.seeds[i]
		silent := func(m *member) bool { return m.rtt.mean == 0 && m.node.addr() == s.Addr }
		if s.Arg == arg && ok && !slices.ContainsFunc(c.table.all, silent) {
			c.seedAnswered(s)
		}
	}
}

// memberGone notes that a member lived at the address of a seed, if m has ever answered this
// node, because anybody can invent a member there. It looks for seeds again if m was the last
// other member.
func (c *Core) memberGone(now time.Time, m *member) {
	if len(c.heal.seeds) == 0 {
		return
	}
	at := m.node.addr()
	for i := range c.heal.seeds {
		if s := &c.heal.seeds[i]; s.Addr == at && m.rtt.mean > 0 {
			s.Answered = true
		}
	}
	if !c.Alone() {
		return
	}
	for i := range c.heal.seeds {
		if s := &c.heal.seeds[i]; s.Answered {
			s.since = now
		}
	}
	c.hurryHeal(now)
}
