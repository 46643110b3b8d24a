package core

import (
	"net"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/swim"
)

// Status is the state of a member. Memberlist decides whether a member is present. Intents (Serf's
// join and leave messages) only say whether it leaves on purpose.
//
//	       ┌ join intent or timeout ┐
//	       ▼                        │
//	──► alive ── leave intent ──► leaving
//	       │                        │          memberlist: gone
//	       ▼                        ▼
//	    failed ── leave intent ──► left ──► reaped
type Status int

// The values are those of serf.MemberStatus.
const (
	Alive Status = iota + 1
	Leaving
	Left
	Failed
)

// Member is a member at one moment.
type Member struct {
	*Node
	Status Status
	GoneAt time.Time // when the member failed or left
}

// Live reports whether memberlist lists the member.
func (m Member) Live() bool { return m.Status == Alive || m.Status == Leaving }

type member struct {
	Member
	statusTime uint64     // Lamport time of the member's last join or leave intent
	guessed    bool       // that intent is a leave from a push/pull, so its time is a guess
	hasLeft    bool       // memberlist has the member as left; NotifyLeave may still follow
	departure  *departure // set while the member is leaving, or waits to be pruned
}

type departure struct {
	expires time.Time // a member that is still live at this time becomes alive again
	pruneAt time.Time // when to erase the member if it has left; zero without a prune
	timer   deadline.Item[timerHandler]
}

// Kind is the kind of an event. The values are those of serf.EventType.
type Kind int

const (
	KindJoin Kind = iota
	KindLeave
	KindFailed
	KindUpdate
	KindReap
	KindUser
	KindQuery
)

// Change is an event about one member.
type Change struct {
	Kind     Kind
	Member   Member
	New      bool      // the joining member was unknown
	Forced   bool      // an intent has made a failed member leave, or has pruned a member
	FailedAt time.Time // when the joining member had failed, or zero
}

// maxGone bounds the failed and left members. If the cluster has ever had more live members, that
// number is the bound.
const maxGone = 4096

// HandleJoin handles NotifyJoin of memberlist.
func (c *Core) HandleJoin(now time.Time, n *Node) {
	if c.alone() && c.gossip.events.Len() > 0 {
		c.fx.Gossip = true // events queued while this node was alone can now be sent
	}
	m, known := c.members[n.Name]
	if !known {
		m = new(member)
		c.members[n.Name] = m
		c.order = append(c.order, m)
	} else {
		c.gone = without(c.gone, m)
	}
	var failedAt time.Time
	if m.Status == Failed {
		failedAt = m.GoneAt
	}
	m.Member = Member{Node: n, Status: Alive}
	c.endDeparture(m)
	c.applyEarlyIntent(now, m)
	c.mostLive = max(c.mostLive, c.NumLive())
	c.found(now, n.Name)
	c.report(now, Change{Kind: KindJoin, Member: m.Member, New: !known, FailedAt: failedAt})
	c.sendHeldReplies(now, n.Name)
}

// HandleUpdate handles NotifyUpdate. Memberlist also calls that for a refutation, which changes
// neither tags nor address and causes no event here.
func (c *Core) HandleUpdate(now time.Time, n *Node) {
	m := c.members[n.Name]
	if m == nil {
		return
	}
	was := m.Node
	m.Node = n
	if !slices.Equal(n.Meta, was.Meta) || !n.Addr.Equal(was.Addr) || n.Port != was.Port {
		c.report(now, Change{Kind: KindUpdate, Member: m.Member})
	}
}

// HandleLeave handles NotifyLeave. A member that has sent memberlist's leave message has left, even
// if its intent has not arrived.
func (c *Core) HandleLeave(now time.Time, n *Node) {
	m := c.members[n.Name]
	if m == nil || !m.Live() {
		return
	}
	m.GoneAt = now
	c.gone = append(c.gone, m)
	announcedLeave := m.Status == Leaving && !m.guessed
	if n.State == swim.Left || m.hasLeft || announcedLeave {
		m.Status = Left
		if n.State != swim.Left { // memberlist saw a failure, and would try to reconnect
			c.fx.Abandoned = append(c.fx.Abandoned, m.Name)
		}
		c.report(now, Change{Kind: KindLeave, Member: m.Member})
	} else {
		m.Status = Failed
		c.report(now, Change{Kind: KindFailed, Member: m.Member})
	}
	if m.departure != nil {
		c.departureDue(now, m)
	}
	if len(c.gone) > max(maxGone, c.mostLive) {
		c.erase(now, c.gone[0], false)
	}
	c.checkWaits(now)
}

// Reap erases a member that Gone or Stopped has returned, unless it has changed since.
func (c *Core) Reap(now time.Time, was Member) {
	if m := c.members[was.Name]; m != nil && m.Member == was {
		c.erase(now, m, false)
	}
}

// erase forgets a member that is gone. The time of its last intent is kept for a while, so that
// copies of that intent are not gossiped again.
func (c *Core) erase(now time.Time, m *member, pruned bool) {
	delete(c.members, m.Name)
	c.order = without(c.order, m)
	c.gone = without(c.gone, m)
	c.endDeparture(m)
	if len(c.early) < maxEarlyIntents {
		c.early[m.Name] = earlyIntent{time: m.statusTime, expires: now.Add(c.p.IntentTimeout), lastSeen: now}
	}
	if m.Status == Failed {
		c.search.rememberReaped(m.Node)
	}
	c.report(now, Change{Kind: KindReap, Member: m.Member, Forced: pruned})
}

func without(list []*member, m *member) []*member {
	if i := slices.Index(list, m); i >= 0 {
		return slices.Delete(list, i, i+1)
	}
	return list
}

// Member returns the member with that name.
func (c *Core) Member(name string) (_ Member, ok bool) {
	if m := c.members[name]; m != nil {
		return m.Member, true
	}
	return Member{}, false
}

// Members returns all members, in no order.
func (c *Core) Members() []Member {
	all := make([]Member, 0, len(c.members))
	for _, m := range c.order {
		all = append(all, m.Member)
	}
	return all
}

// Gone returns the failed and left members.
func (c *Core) Gone() (gone []Member) {
	for _, m := range c.gone {
		gone = append(gone, m.Member)
	}
	return gone
}

func (c *Core) failed() []Member {
	return slices.DeleteFunc(c.Gone(), func(m Member) bool { return m.Status != Failed })
}

func (c *Core) NumMembers() int { return len(c.members) }
func (c *Core) NumLive() int    { return len(c.members) - len(c.gone) }

// alone reports whether no other member is live.
func (c *Core) alone() bool {
	self, _ := c.Member(c.p.Name)
	onlySelf := c.NumLive() == 1 && self.Live()
	return c.NumLive() == 0 || onlySelf
}

// memberAt returns the member that has this name and this address, or nil. Old versions of Serf
// send no name, and then only the address must match.
func (c *Core) memberAt(name string, ip net.IP, port uint16) *member {
	matches := func(m *member) bool {
		return m != nil && m.Port == port && m.Addr.Equal(ip)
	}
	if m := c.members[name]; matches(m) {
		return m
	}
	if name == "" {
		for _, m := range c.order {
			if matches(m) && m.Live() {
				return m
			}
		}
	}
	return nil
}

// askerAt finds the sender of a query. It is like memberAt, but also finds a hidden member that is
// not in c.members or has changed its address.
func (c *Core) askerAt(name string, ip net.IP, port uint16) *member {
	if m := c.memberAt(name, ip, port); m != nil {
		return m
	}
	if n := c.running[name]; c.IsHidden(name) && n.Port == port && n.Addr.Equal(ip) {
		return &member{Member: Member{Node: n, Status: Failed}}
	}
	return nil
}
