package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file maintains the crash-detection connections (Config.Wires), which are idle TCP
// connections. When a process dies, its kernel closes its connections, so the other ends learn of
// the crash at once, without waiting for probes and a suspicion timeout.
//
// The members form a ring in the order of their ranks, which are hashes of their names. Each member
// connects to the next Params.Wires members. With two, each member has four neighbours, as c has
// here:
//
//	   ┌───────────┐ ┌───────────┐
//	   a     b ───► c ───► d     e
//
// A member that closes a connection on purpose sends a close notification first. A connection that
// is closed without one is "broken", and starts a crash check (crash_check.go). A TCP reset starts
// none, because firewalls send resets. Connections through a proxy are not used, because they also
// close when only the proxy exits.

const (
	// maxAccepted is how many idle connections this node accepts from other members. It leaves room
	// for members whose lists differ from this node's.
	maxAccepted = 2 * swim.MaxWires

	// After a connection has ended or could not be opened, the next attempt comes one ProbeInterval
	// later. The delay doubles with each failure, up to maxRedialDelay intervals.
	maxRedialDelay = 60

	// A node short of CPU time waits starvedDialDelay probe intervals before it opens an idle
	// connection to a new neighbour, because neighbours keep changing in a mass start. It does not
	// wait for its own recovery: all nodes would then connect at once, and run short of CPU again.
	starvedDialDelay = 6

	// When its idle connections break, this node refutes before any suspect message arrives: a
	// preemptive refutation. It does so at most maxPreemptiveRefutes times per ProbeInterval.
	maxPreemptiveRefutes = 2

	// A connection that ends right after the member's refutation is not taken as a sign of a crash.
	// "Right after" is within 1/justRefutedDivisor of the shortest ack timeout.
	justRefutedDivisor = 10
)

// idleConn is this node's end of an idle TCP connection for crash detection.
type idleConn struct {
	member *member
	at     netip.AddrPort // the member's address when the connection was made
	id     swim.DialID    // 0 while waiting to redial
	since  time.Time      // when the connection opened; zero while it is not open
	path   swim.ConnPath  // direct, proxied, etc.; kept while waiting to redial

	refuted  time.Time // when this node last received a refutation of the member
	accepted bool      // the other member opened the connection

	// The redial backoff of an outgoing connection, in probe rounds.
	delay     int // the whole delay after the last failure
	delayLeft int
}

// current reports whether the member is alive or suspect, and still has the address that the
// connection leads to.
func (w *idleConn) current() bool { return !w.member.Gone() && w.member.Addr() == w.at }

// fromOtherHost reports whether the connection came from another host than the member's, so that
// anybody may have opened it in the member's name.
func (w *idleConn) fromOtherHost() bool { return w.accepted && w.path == swim.PathOtherHost }

// idleConns holds the idle connections of this node.
type idleConns struct {
	ends    []*idleConn
	broken  []brokenConn // the last maxAccepted connections that broke
	refutes int          // refutations that broken connections caused in this probe interval
}

type brokenConn struct {
	member *member
	at     time.Time
}

// keepsWires reports whether this node opens and accepts idle connections.
func (c *Core) keepsWires() bool {
	return c.self != nil && c.self.Record().AcceptsWires() && !c.leaving
}

// The two directions around the ring that the members form when sorted by name hash.
const (
	following = 1
	preceding = -1
)

// neighbours appends to dst up to n members that follow or precede this node in the order of name
// hashes. It skips members that are gone, are unverified, or accept no idle connections.
func (c *Core) neighbours(dst []*member, now time.Time, direction, n int) []*member {
	self := c.table.Position(c.self)
	size := c.table.Len()
	for i := 1; i < size && n > 0; i++ {
		if m := c.table.At(self + size + direction*i); m.Record().AcceptsWires() && !m.Gone() && c.isVerified(now, m) {
			dst = append(dst, c.table.Own(m))
			n--
		}
	}
	return dst
}

// hasAliveNeighbour reports whether any member that should have an idle connection with m is alive.
func (c *Core) hasAliveNeighbour(now time.Time, m *member) bool {
	size := c.table.Len()
	for _, direction := range []int{following, preceding} {
		for i, n := 1, c.p.Wires; i < size && n > 0; i++ {
			next := c.table.After(m, size+direction*i)
			replaced := next.Gone() && c.table.StateAge(now, next) > c.p.ProbeInterval
			if next.Record().AcceptsWires() && !replaced {
				if next.State() == swim.Alive {
					return true
				}
				n--
			}
		}
	}
	return false
}

// maintainConns closes the idle connections that are no longer needed, and opens one that is
// missing. It runs only once per probe round, so that frequent membership changes cause few
// connections.
func (c *Core) maintainConns(now time.Time) {
	if !c.keepsWires() {
		return
	}
	c.wires.refutes = 0
	wanted := c.neighbours(make([]*member, 0, swim.MaxWires), now, following, c.p.Wires)
	c.wires.close(c.fx, func(w *idleConn) bool {
		toFormerNeighbour := !w.accepted && !slices.Contains(wanted, w.member)
		return !w.current() || toFormerNeighbour
	})
	var missing *idleConn
	for _, m := range wanted {
		w := c.wires.find(func(w *idleConn) bool { return w.member == m && !w.accepted })
		if w == nil {
			w = &idleConn{member: m, at: m.Addr(), delayLeft: starvedDialDelay}
			c.wires.ends = append(c.wires.ends, w)
		}
		if w.delay == 0 && !c.health.CPUStarved() {
			w.delayLeft = 0
		}
		w.delayLeft = max(0, w.delayLeft-1)
		if w.id == 0 && w.delayLeft == 0 && missing == nil {
			missing = w
		}
	}
	if missing != nil {
		missing.id = c.newDialID()
		c.fx.Dials = append(c.fx.Dials, swim.Dial{ID: missing.id, Kind: swim.DialIdleConn, To: missing.member.Endpoint(), Seq: c.pings.newSeq()})
	}
}

func (ws *idleConns) find(matches func(*idleConn) bool) *idleConn {
	if i := slices.IndexFunc(ws.ends, matches); i >= 0 {
		return ws.ends[i]
	}
	return nil
}

// close forgets the connections that match. Open ones are closed with a notification, so that the
// other end does not assume a crash.
func (ws *idleConns) close(fx *swim.Effects, matches func(*idleConn) bool) {
	ws.ends = slices.DeleteFunc(ws.ends, func(w *idleConn) bool {
		unwanted := matches(w)
		if unwanted && !w.since.IsZero() {
			fx.WiresToClose = append(fx.WiresToClose, w.id)
		}
		return unwanted
	})
}

// IdleConnOpened tells the core that a member has accepted this node's idle connection. If it
// returns false, the caller must close the connection with a close notification.
func (c *Core) IdleConnOpened(now time.Time, id swim.DialID, path swim.ConnPath) (keep bool) {
	w := c.wires.find(func(w *idleConn) bool { return w.id == id })
	if w == nil {
		return false
	}
	w.path = path
	if path != swim.PathProxied {
		w.since = now
	}
	return path != swim.PathProxied
}

// AcceptIdleConn handles another member's request for an idle connection. from describes the other
// end as this node sees it. AcceptIdleConn returns the connection's ID, or 0 to refuse it. The
// shell must send the returned path to the requester if the connection is accepted or goes through
// a proxy.
//
// A member behind a NAT, or with several interfaces, connects from another host than it advertises.
// Its connection is accepted, so that the member can detect a crash of this node. But if that
// connection breaks, this node assumes no crash. Nor does the connection ever replace another one.
func (c *Core) AcceptIdleConn(now time.Time, from swim.Opener, req *wire.Ping) (swim.DialID, swim.ConnPath) {
	m := c.table.Find(req.SourceNode)
	w := &idleConn{member: m, at: swim.AddrPort(req.SourceAddr, req.SourcePort), since: now, accepted: true}
	fromOtherMember := m != nil && m != c.self && w.current()
	if !c.keepsWires() || string(req.Node) != c.p.Name || !fromOtherMember {
		return 0, swim.PathUnchecked
	}
	w.path = swim.PathOf(from, req)
	switch w.path {
	case swim.PathProxied:
		return 0, w.path
	case swim.PathDirect:
		full := c.wires.accepted() == maxAccepted
		c.wires.close(c.fx, func(old *idleConn) bool {
			replaced := old.accepted && old.member == m
			makesRoom := full && old.fromOtherHost()
			return replaced || makesRoom
		})
		c.verifyBySource(now, new(m.Endpoint()), req.SourceNode)
	}
	if c.wires.accepted() == maxAccepted {
		return 0, w.path
	}
	w.id = c.newDialID()
	c.wires.ends = append(c.wires.ends, w)
	return w.id, w.path
}

func (ws *idleConns) accepted() (n int) {
	for _, w := range ws.ends {
		if w.accepted {
			n++
		}
	}
	return n
}

// IdleConnEnded tells the core that an idle connection has ended or could not be opened. If it
// closed without notice, this node checks whether the member has crashed.
func (c *Core) IdleConnEnded(now time.Time, id swim.DialID, how swim.ConnEnding) {
	w := c.wires.find(func(w *idleConn) bool { return w.id == id })
	if w == nil {
		return
	}
	// A connection that ends at once is no sign of a crash: the other member may have given up
	// before it learned that the connection was open.
	established := !w.since.IsZero() && now.Sub(w.since) >= c.p.ShortestAckTimeout()
	if established {
		w.delay = 0
	}
	w.delay = min(max(1, 2*w.delay), maxRedialDelay)
	w.id = 0
	w.since = time.Time{}
	w.delayLeft = w.delay
	c.wires.close(c.fx, func(other *idleConn) bool { return other == w && w.accepted })
	if how == swim.ConnLapsed || !established || !w.current() {
		return
	}
	if w.fromOtherHost() && !c.lacksConnFrom(now, w.member) {
		return // somebody else probably opened the connection in the member's name
	}
	c.recordBrokenConn(now, w.member)
	// Ignore a connection that ends just after the member has refuted. After a pause, this node may
	// read a restarted member's refutation before it sees the old process's connection end. The
	// price is that a crash within milliseconds of a refutation may be detected only after the
	// suspicion timeout.
	justRefuted := now.Sub(w.refuted) < c.p.ShortestAckTimeout()/justRefutedDivisor
	provenPath := w.path != swim.PathUnchecked && !w.fromOtherHost()
	if how == swim.ConnClosed && provenPath && !justRefuted {
		c.startCrashCheck(now, w.member, true)
	}
}

// recordRefutation stores the time of m's refutation in the connections to m, for IdleConnEnded.
func (ws *idleConns) recordRefutation(now time.Time, m *member) {
	for _, w := range ws.ends {
		if w.member == m {
			w.refuted = now
		}
	}
}

// lacksConnFrom reports whether m should have an idle connection open to this node, but has none.
// If so, a connection in m's name that has just ended was probably m's own, even if it came from
// another host.
func (c *Core) lacksConnFrom(now time.Time, m *member) bool {
	return c.wires.find(func(w *idleConn) bool { return w.accepted && w.member == m }) == nil &&
		slices.Contains(c.neighbours(nil, now, preceding, c.p.Wires), m)
}

// recordBrokenConn records that the idle connection to m has broken. The other end may take that
// for a crash of this node, so it schedules a refutation. The short delay lets the neighbours see
// the break first, or they would suspect the new incarnation. They wait longer than that before
// they declare this node dead (declareDue).
func (c *Core) recordBrokenConn(now time.Time, m *member) {
	w := &c.wires
	w.broken = append(w.broken[max(0, len(w.broken)+1-maxAccepted):], brokenConn{m, now})
	if !c.rounds[roundPreemptiveRefute].Scheduled() && c.p.Has(swim.MechPreemptiveRefute) {
		c.timers.Set(now, &c.rounds[roundPreemptiveRefute], now.Add(c.p.ShortestAckTimeout()/2))
	}
}

// refuteToNeighbours refutes before any suspect message arrives, if enough idle connections have
// broken for the neighbours to declare this node dead. The refutation goes directly to them.
// Connections to members that have really crashed are not counted.
//
// A healthy node can look crashed: an undetected proxy may close its connections. It cannot wait
// for the suspect message, because a firewall may now reject all incoming traffic.
//
// If this node cannot send at that moment either, the exit of such a proxy is reported as a crash:
// after about 0.15 s if the port refuses connections, and otherwise after 2 s. After a short outage
// this node is listed again within about a second. RestartTolerance hides such an outage.
func (c *Core) refuteToNeighbours(now time.Time) {
	w := &c.wires
	w.broken = slices.DeleteFunc(w.broken, func(b brokenConn) bool {
		a := c.crashChecks.about(b.member)
		sp := detailsOf(b.member).suspicion
		refuses := a != nil && a.refusals > 0
		confirmed := sp != nil && len(sp.witnesses) > 1
		crashed := refuses && confirmed
		return crashed || b.member.Gone() || now.Sub(b.at) > c.p.CrashCheckTime()+c.p.ProbeTimeout
	})
	if incarnationsLeft(now, c.incarnation) < ownRoom+swim.PreemptiveRefuteStep-1 {
		return // members would reject a higher incarnation; their limit rises only slowly
	}
	if len(w.broken) < max(1, c.witnessesNeeded()) || w.refutes == maxPreemptiveRefutes || c.leaving {
		return
	}
	if renewed := c.renew(c.incarnation + swim.PreemptiveRefuteStep - 1); !renewed {
		return
	}
	w.refutes++
	c.announce(now)
	near, beyond := c.survivingNeighbours(now)
	for _, m := range append(near, beyond...) {
		c.sendOwnAlive(m)
	}
}

// Witnessing reports whether enough members have an idle connection to this node to confirm its
// crash, and if not, why.
func (c *Core) Witnessing(now time.Time) swim.Witnessing {
	if !c.keepsWires() {
		return swim.WiresOff
	}
	var witnesses []*member
	why := swim.WiresNotOpen
	for _, w := range c.wires.ends {
		switch {
		case !w.current():
		case w.path == swim.PathProxied:
			why = swim.WiresProxied
		case w.since.IsZero():
		case w.path == swim.PathOtherHost && !w.accepted:
			if why == swim.WiresNotOpen {
				why = swim.WiresFromElsewhere
			}
		case !slices.Contains(witnesses, w.member):
			witnesses = append(witnesses, w.member)
		}
	}
	needed := c.witnessesNeeded()
	switch {
	case len(witnesses) >= needed:
		return swim.Witnessed
	case len(c.neighbours(nil, now, following, needed)) < needed:
		return swim.TooFewWithWires
	}
	return why
}
