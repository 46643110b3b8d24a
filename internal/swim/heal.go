package swim

import (
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/wire"
)

// Healing: this node remembers the members that failed, also after they have left the
// table, and pings one of them now and then. So the two halves of a partition find each
// other again, however long it lasted. heal_seeds.go does the same with the addresses
// that Join was given.
//
//	ping b ─► ack ─► read b's table ─┬─ our cluster ────► exchange tables (push/pull)
//	                                 └─ another cluster ► forget the address, and say so
//
// An answer alone proves nothing, because the address of a dead member may belong to a
// member of another cluster by now, even to one with the same name. So this node reads
// the other table before it merges anything: see Recognize.
const (
	// maxLost is how many lost members are remembered. When there are more, a new one
	// replaces a random one, if it has ever answered this node. Otherwise it may be invented.
	maxLost = 256

	// The first attempt comes about healFirst·ProbeInterval after a loss. Each further
	// pause is twice as long, up to HealInterval. The real pause is between half of that
	// and one and a half times that, so that the members do not act together.
	healFirst = 3

	// healTogether is the cluster size beyond which each member makes fewer attempts,
	// because all members look for the same lost ones.
	healTogether = 32

	// restartIntervals is for how many ProbeIntervals after a crash a lone node with the member's
	// name and address may be its new process. It covers the first two attempts, and
	// three times as long covers the third.
	restartIntervals = 15
)

// lost is a failed member that this node looks for.
type lost struct {
	node    *Node
	since   time.Time
	cluster ClusterIDs // this node's when it lost the member, whatever it merges later
	reached bool       // tables were exchanged, and the member is still not alive here
	crashed bool       // witnesses have seen its process end
	alone   bool       // soon after that, a node with its name and address was found alone
}

// LostNames returns the names of the members that this node looks for.
func (c *Core) LostNames() (names []string) {
	for _, l := range c.heal.lost {
		if l.node.State != Left && c.Member(l.node.Name).Gone() {
			names = append(names, l.node.Name)
		}
	}
	return names
}

// lostPing is a ping to a lost member.
type lostPing struct{ to Endpoint }

// healer is the part of the core that looks for lost members and for seeds.
type healer struct {
	lost     []lost
	seeds    []seed
	listed   []netip.AddrPort // see ListSeeds
	due      time.Time        // of the next ping to a lost member, or zero
	interval time.Duration    // the last pause, before the random part; 0 after a loss
	seq      uint32           // of the last ping to a lost member
	timer    deadline.Item[any]
}

// seek begins to look for a member that was declared dead.
func (c *Core) seek(now time.Time, m *member) {
	if c.p.HealInterval <= 0 {
		return
	}
	n := &m.node.Node
	c.stopSeeking(n.Name)
	l := lost{node: n, since: now, cluster: c.cluster}
	if len(c.heal.lost) < maxLost {
		c.heal.lost = append(c.heal.lost, l)
	} else if m.rtt.mean > 0 {
		c.heal.lost[c.rng.IntN(maxLost)] = l
	}
	c.hurryHeal(now)
}

// lostNamed returns the lost member of that name, or nil.
func (c *Core) lostNamed(name string) *lost {
	if i := slices.IndexFunc(c.heal.lost, func(l lost) bool { return l.node.Name == name }); i >= 0 {
		return &c.heal.lost[i]
	}
	return nil
}

// stopSeeking ends the search for the lost member of that name. It reports whether there
// was one.
func (c *Core) stopSeeking(name string) bool {
	before := len(c.heal.lost)
	c.heal.lost = slices.DeleteFunc(c.heal.lost, func(l lost) bool { return l.node.Name == name })
	return len(c.heal.lost) < before
}

// Forget is ForgetMember, and also ends the search for the seed that Join was given as name, and for the member
// of that name at the seeds where it was.
func (c *Core) Forget(name string) bool {
	seed, resident := c.seedOf(name) != nil, c.forgetResident(name)
	c.dropSeed(name)
	return c.ForgetMember(name) || seed || resident
}

// ForgetMember ends the search for the lost member of that name, and reports whether there was one. It leaves
// the seeds alone, because they are tried also when their members have left.
func (c *Core) ForgetMember(name string) bool { return c.stopSeeking(name) }

// hurryHeal makes the pauses between pings to lost members short again.
func (c *Core) hurryHeal(now time.Time) {
	c.heal.interval = 0
	c.scheduleHeal(now)
}

func (c *Core) firstHealPause() time.Duration { return max(healFirst*c.p.ProbeInterval, time.Second) }

// longestHealPause grows with the number of members, because each of them looks. So a lost member gets about
// as many pings from a large cluster as from a small one.
func (c *Core) longestHealPause() time.Duration {
	return c.p.HealInterval * time.Duration(1+c.table.live()/healTogether)
}

// scheduleHeal sets the time of the next ping to a lost member.
func (c *Core) scheduleHeal(now time.Time) {
	h := &c.heal
	if c.leaving || c.p.HealInterval <= 0 || len(h.lost) == 0 {
		h.due = time.Time{}
	} else {
		h.interval = min(max(2*h.interval, c.firstHealPause()), c.longestHealPause())
		// A new loss may only bring the next attempt forward. Otherwise members that fail one
		// after the other would put it off for ever.
		if due := now.Add(h.interval/2 + c.randomUpTo(h.interval)); h.due.IsZero() || due.Before(h.due) {
			h.due = due
		}
	}
	c.setHealTimer(now)
}

// setHealTimer sets the timer for the next ping to a lost member, or the next attempt at a seed.
func (c *Core) setHealTimer(now time.Time) {
	h := &c.heal
	due := h.due
	if s := c.nextSeed(); s != nil && (due.IsZero() || s.due.Before(due)) {
		due = s.due
	}
	if due.IsZero() {
		c.timers.Remove(&h.timer)
	} else if !h.timer.Scheduled() || !due.Equal(h.timer.At()) {
		c.timers.Set(now, &h.timer, due)
	}
}

// healRound does what is due of the search.
func (c *Core) healRound(now time.Time) {
	if due := c.heal.due; !due.IsZero() && !due.After(now) {
		c.pingLost(now)
	}
	c.trySeeds(now)
}

// pingLost pings one lost member.
func (c *Core) pingLost(now time.Time) {
	h := &c.heal
	if _, waiting := c.awaited[h.seq].(*lostPing); waiting {
		delete(c.awaited, h.seq) // the last ping got no answer
	}
	h.lost = slices.DeleteFunc(h.lost, func(l lost) bool {
		m := c.table.named(l.node.Name) // at another address, where it may be invented: see alive
		return now.Sub(l.since) > c.p.HealFor || m != nil && m.node.State == Alive && c.heard(now, m)
	})
	if len(h.lost) > 0 {
		n := h.lost[c.rng.IntN(len(h.lost))].node
		h.seq = c.awaitAck(&lostPing{n.endpoint()})
		c.sendPing(n, h.seq)
	}
	h.due = time.Time{}
	c.scheduleHeal(now)
}

// lostMemberAnswered handles the answer of a lost member to a ping.
func (c *Core) lostMemberAnswered(now time.Time, to Endpoint) {
	c.dial(now, Dial{Kind: DialHeal, To: to, Peek: true}, nil)
}

// healsThrough reports whether this node is joining again through a lost member on that host.
func (c *Core) healsThrough(host netip.Addr) bool {
	for _, d := range c.dials {
		if d.kind == DialHeal && d.to.Addr.Addr() == host {
			return true
		}
	}
	return false
}

// Sighting is what a node said in a push/pull in which this node sent no members.
type Sighting struct {
	At      Endpoint // the address that was dialed
	Cluster []byte   // from the header of the push/pull
	Members int      // the length of the node's table
	States  []wire.NodeState
}

// Itself returns the entry of the node that has answered, or nil if that is not known. Nodes of this library,
// which have an id, send their own entry first.
func (s *Sighting) Itself() *wire.NodeState {
	if len(s.States) > 0 && (len(s.Cluster) > 0 || s.Members == 1) {
		return &s.States[0]
	}
	for i := range s.States {
		if r := &s.States[i]; addrPort(r.Addr, r.Port) == s.At.Addr && State(r.State) < Dead {
			return r
		}
	}
	return nil
}

// Recognize decides whether the node that a dial with Peek has found belongs to this
// node's cluster. If it does, the shell must exchange tables with it. Otherwise this node
// forgets the address, unless it is a seed where a member has been.
//
// At a seed, the name that was there before is enough. A seed that restarts has a new id, and may have found
// other nodes that have restarted, or that are new.
//
// The id of the cluster decides: the present one, or that from the time when the lost member
// was still here. A node of another implementation has none. It counts as ours if its table
// has one more member, besides itself, by the name and at the address that this node knows:
// its own name is no evidence, because many clusters have a "web-1".
//
// A node that is alone has no other member in its table. Its own name and address are enough if it has no
// id, or if the program has given its address to Join: it may have restarted, and then it
// has a new id. They are also enough soon after a crash, because the quick verdict has left the
// member no time to restart. But then the node must still be alone at the next attempt, because a
// node of another cluster needs time to join its own.
func (c *Core) Recognize(now time.Time, id DialID, s *Sighting) bool {
	d, known := c.dials[id]
	if !known || c.leaving {
		return false
	}
	ids, alone := receivedIDs(s.Cluster), s.Members == 1
	l, seeds := c.lostNamed(d.to.Name), c.seedsAt(d, s.At.Addr)
	ours := c.cluster.intersects(ids) || l != nil && l.cluster.intersects(ids)
	if itself := s.Itself(); itself != nil && d.kind != DialPushPull {
		if d.kind == DialSeed && State(itself.State) == Left {
			return false // its process has not ended yet
		}
		ours = ours || slices.ContainsFunc(seeds, func(s *seed) bool { return s.had(string(itself.Name)) })
	}
	if !ours && (len(ids) == 0 || alone && (len(seeds) > 0 || l != nil && l.alone && now.Sub(l.since) <= 3*restartIntervals*c.p.ProbeInterval)) {
		ours = slices.ContainsFunc(s.States, func(r wire.NodeState) bool {
			at := addrPort(r.Addr, c.portOf(r.Port))
			itself := at == s.At.Addr || string(r.Name) == d.to.Name
			return (alone || !itself) && c.knewAt(r.Name, at)
		})
	}
	if ours {
		return true
	}
	if d.kind == DialPushPull {
		return false // this node was not looking for a lost member there: see strangersNews
	}
	if alone && l != nil && l.crashed && now.Sub(l.since) <= restartIntervals*c.p.ProbeInterval {
		l.alone = true
	} else {
		c.foundStranger(d, s, seeds)
	}
	return false
}

// foundStranger ends the search at an address where d has found another cluster. A seed that has answered is
// tried on, because its member may get the address back.
func (c *Core) foundStranger(d *pendingDial, seen *Sighting, seeds []*seed) {
	c.heal.lost = slices.DeleteFunc(c.heal.lost, func(l lost) bool { return l.node.addr() == seen.At.Addr || l.node.Name == d.to.Name })
	reported := false
	for _, s := range seeds {
		if reported, s.stranger = reported || s.stranger, true; !s.Answered {
			s.since = time.Time{}
		}
	}
	if !reported {
		c.trace(TraceEvent{Kind: TraceOtherCluster, Node: seen.Names(), From: seen.At.String()})
	}
}

// knewAt reports whether this node knows, or has lost, a member of that name at that
// address.
func (c *Core) knewAt(name []byte, at netip.AddrPort) bool {
	if m := c.table.find(name); m != nil && m.node.addr() == at {
		return true
	}
	return c.seeksAt(name, at)
}

// seeksAt reports whether this node looks for a lost member of that name at that address.
func (c *Core) seeksAt(name []byte, at netip.AddrPort) bool {
	return slices.ContainsFunc(c.heal.lost, func(l lost) bool { return l.node.Name == string(name) && l.node.addr() == at })
}

// lostMemberReached follows a push/pull with a lost member. Both sides have by now refuted
// what the other one said about them. This node also tells the member directly that it is
// alive, because the member may not be in the table yet, and then gets no gossip.
func (c *Core) lostMemberReached(now time.Time, to Endpoint) {
	if c.self == nil || c.leaving {
		return
	}
	// There may be more members to find, so the pauses become short again. But a delegate
	// may refuse this member each time. Then the pauses go on growing.
	l := c.lostNamed(to.Name)
	if l == nil || !l.reached {
		c.hurryHeal(now)
	}
	if l != nil {
		l.reached = true
	}
	if !c.tellLater(to) {
		c.send(to, c.appendSelf(c.fx.buf))
	}
}

// sayFound reports the members that were found by a push/pull with a lost member or a seed.
// They have become alive since it began. The lost member itself may still have to refute.
func (c *Core) sayFound(now, began time.Time, through Endpoint) {
	var found names
	if l := c.lostNamed(through.Name); l != nil && !l.reached {
		found.add(through.Name)
	}
	for _, m := range c.table.all {
		if m != c.self && !m.gone() && c.table.stateAge(now, m) <= now.Sub(began) {
			found.add(m.node.Name)
		}
	}
	if found.n > 0 {
		c.trace(TraceEvent{Kind: TraceFound, Node: found.String(), From: through.String()})
	}
}

// Names returns the names of the members for a log line.
func (s *Sighting) Names() string {
	var seen names
	for i := range s.States {
		if State(s.States[i].State) < Dead {
			seen.add(string(s.States[i].Name[:min(len(s.States[i].Name), 64)]))
		}
	}
	seen.n += max(0, s.Members-len(s.States))
	return seen.String()
}

// names collects names for a log line, which shows the first few.
type names struct {
	first string
	n     int
}

const maxNames = 5

func (l *names) add(name string) {
	if l.n++; l.n == 1 {
		l.first = name
	} else if l.n <= maxNames {
		l.first += ", " + name
	}
}

func (l *names) String() string {
	if l.n > maxNames {
		return l.first + " and " + strconv.Itoa(l.n-maxNames) + " more"
	}
	return l.first
}
