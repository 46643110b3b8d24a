package core

import (
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/swim"
)

// Memberlist heals partitions by itself, but gives up after some days. This file adds Serf's
// reconnect, which has no time limit. It dials failed members, including those that have restarted
// alone, and the members in the snapshot. An address may belong to another cluster by now, so
// before it joins, the shell reads the member list there and passes it to Recognize.
//
// Any holder of the key can mark a failed member as left. That ends the attempts to reconnect to
// it, even if Join was given its address.

// Contact is the name and last known address of a member.
type Contact struct {
	Name, Addr string
}

func contactOf(n *Node) Contact { return Contact{n.Name, n.Address()} }

// Dial is an attempt to join a former member.
type Dial struct {
	Contact
	FromSnapshot bool // otherwise the member has failed while this node ran
}

type search struct {
	reaped    []Contact // the last maxReaped members that were reaped after a failure
	reconnect deadline.Item[timerHandler]

	previous    map[string]string // addresses of the snapshot's members that have not been seen yet
	untried     []string          // names in previous that were not dialed yet in this pass
	awaited     map[string]string // the part of previous to which no dial has failed yet
	rejoin      deadline.Item[timerHandler]
	rejoinDelay time.Duration
	arrivedAt   time.Time // end of the last join that this node began before joinedAt
	joinedAt    time.Time // when this node first had another member
}

const (
	maxReaped = 32

	// The whole cluster dials one reaped member every reapedIntervals ReconnectIntervals.
	reapedIntervals = 10

	// rejoinDials is how many members of the snapshot are dialed at once.
	rejoinDials = 3

	// rejoinTime is how long this node keeps dialing the snapshot's members after it has found one,
	// because nodes that restart together may first find each other in pairs.
	rejoinTime = 10 * time.Minute

	// maxRejoinDelay is the longest delay between these attempts.
	maxRejoinDelay = 30 * time.Second

	// Each attempt lengthens the delay by 1/rejoinDelayDivisor, up to maxRejoinDelay.
	rejoinDelayDivisor = 4

	// A dialed node belongs to this cluster if it lists enoughKnown members that this node knows,
	// even if most of its members are unknown.
	enoughKnown = 8

	// newMemberTime is how long after its first join this node still shuts down if another member
	// has its name.
	newMemberTime = time.Minute
)

// reconnect may dial a recently failed member, an older one and a reaped one. The probabilities are
// such that a large enough cluster dials each failed member about once per ReconnectInterval.
func (c *Core) reconnect(now time.Time) {
	s := &c.search
	c.timers.Set(now, &s.reconnect, now.Add(c.p.ReconnectInterval))
	live := max(1, c.NumLive())
	lost := slices.DeleteFunc(c.Stopped(), func(m Member) bool { return m.Status != Failed })
	older, recent := swim.SplitLosses(lost, func(m Member) time.Time { return m.GoneAt })
	if c.rng.IntN(live) < len(recent) {
		c.fx.Dials = append(c.fx.Dials, Dial{Contact: contactOf(recent[c.rng.IntN(len(recent))].Node)})
	}
	if len(older) > 0 && c.rng.IntN(live) < len(older) {
		c.fx.Dials = append(c.fx.Dials, Dial{Contact: contactOf(swim.PickOlder(c.rng, older).Node)})
	}
	if len(s.reaped) > 0 && c.rng.IntN(live*reapedIntervals) == 0 {
		c.fx.Dials = append(c.fx.Dials, Dial{Contact: s.reaped[c.rng.IntN(len(s.reaped))]})
	}
}

func (s *search) rememberReaped(n *Node) {
	s.reaped = append(s.reaped[max(0, len(s.reaped)+1-maxReaped):], contactOf(n))
}

// Rejoin starts dialing the members of the snapshot, and takes ownership of both maps. It dials the
// failed members only if no other member was alive, because then this node was probably the one
// that was cut off.
func (c *Core) Rejoin(now time.Time, previous, failed map[string]string) {
	delete(previous, c.p.Name)
	if len(previous) == 0 {
		previous = failed
	}
	c.search.previous = previous
	c.joining.newCluster = len(previous) == 0
	maps.DeleteFunc(previous, func(name, _ string) bool { return c.members[name] != nil })
	c.search.awaited = maps.Clone(previous)
	c.rejoin(now)
}

func (c *Core) rejoin(now time.Time) {
	s := &c.search
	names := slices.Sorted(maps.Keys(s.previous))
	dials := rejoinDials
	if !c.alone() {
		dials = 1
		if now.Sub(s.joinedAt) > rejoinTime {
			s.previous = nil
			c.fx.Abandoned = append(c.fx.Abandoned, names...)
		}
	}
	if len(s.previous) == 0 {
		s.untried = nil
		return
	}
	if len(s.untried) == 0 {
		s.untried = pick(c.rng, names, len(names))
	}
	for range dials {
		c.dialUntried()
	}
	s.rejoinDelay = min(max(time.Second, s.rejoinDelay+s.rejoinDelay/rejoinDelayDivisor), maxRejoinDelay)
	c.timers.Set(now, &s.rejoin, now.Add(s.rejoinDelay))
}

// DialFailed makes a lone node try the next member of its snapshot at once, because most addresses
// may be stale.
func (c *Core) DialFailed(name string) {
	if !c.alone() || c.leaving {
		return
	}
	c.dialUntried()
	s := &c.search
	if _, ok := s.awaited[name]; ok {
		delete(s.awaited, name)
		c.fx.RejoinFailed = len(s.awaited) == 0
	}
}

func (c *Core) dialUntried() {
	for s := &c.search; len(s.untried) > 0; {
		name := s.untried[0]
		s.untried = s.untried[1:]
		if addr, ok := s.previous[name]; ok {
			c.fx.Dials = append(c.fx.Dials, Dial{Contact: Contact{name, addr}, FromSnapshot: true})
			return
		}
	}
}

// found stops reconnecting to a member that has joined.
func (c *Core) found(now time.Time, name string) {
	c.search.forget(name)
	if c.search.joinedAt.IsZero() && name != c.p.Name {
		c.search.joinedAt = now
		c.search.awaited = nil
	}
}

// abandon stops reconnecting to a node that is not a member. It also stops the Memberlist, which
// remembers more names than the Core.
func (c *Core) abandon(name string) {
	c.search.forget(name)
	c.fx.Abandoned = append(c.fx.Abandoned, name)
}

func (s *search) forget(name string) {
	s.reaped = slices.DeleteFunc(s.reaped, func(r Contact) bool { return r.Name == name })
	delete(s.previous, name)
	delete(s.awaited, name)
}

// Reconnects reports whether this node still dials name as a reaped member or a member of the
// snapshot.
func (c *Core) Reconnects(name string) bool {
	return c.search.previous[name] != "" || slices.ContainsFunc(c.search.reaped, func(r Contact) bool { return r.Name == name })
}

// Joined records the success of a join that this node started at began, and sends a join intent.
func (c *Core) Joined(now, began time.Time) {
	if s := &c.search; s.joinedAt.IsZero() || !s.joinedAt.Before(began) {
		s.arrivedAt = now
	}
	c.announce(now)
}

// WasNewMember reports whether, at the given time, this node had recently joined its first cluster.
// It is false if other nodes joined this node instead.
func (c *Core) WasNewMember(at time.Time) bool {
	s := &c.search
	return at.Sub(s.arrivedAt) < newMemberTime && !s.joinedAt.After(s.arrivedAt)
}

// Recognition says what a dial has found.
type Recognition int

const (
	Absent       Recognition = iota // the node is not alive there, or this node is leaving
	OtherCluster                    // the node is there, but most of its members are unknown here
	Recognized                      // the node is there, alone or with members of this cluster
)

// Recognize decides from the dialed node's member list whether that node belongs to this cluster.
// If this node has restarted and found no member yet, a name and address from its snapshot are
// enough.
func (c *Core) Recognize(dialed Contact, table []*Node) Recognition {
	s := &c.search
	there := false
	known := 0
	unknown := 0
	for _, n := range table {
		at := contactOf(n)
		m := c.memberAt(n.Name, n.Addr, n.Port)
		isMember := m != nil && m.Status != Left
		switch {
		case at == dialed:
			there = n.State == swim.Alive
		case isMember || s.previous[at.Name] == at.Addr || slices.Contains(s.reaped, at):
			known++
		default:
			unknown++
		}
	}
	restarted := s.joinedAt.IsZero() && s.previous[dialed.Name] == dialed.Addr
	sameCluster := unknown == 0 || known > unknown || known >= enoughKnown
	switch {
	case !there || c.leaving:
		return Absent
	case restarted || sameCluster:
		return Recognized
	}
	return OtherCluster
}
