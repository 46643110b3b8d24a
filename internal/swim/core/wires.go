package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/backport"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A wire is an idle stream between two members. When a process dies, its kernel ends its
// streams, so the other ends learn of the crash at once. Each member opens a wire to the next
// Params.Wires members in the order of ranks. With two, each member has four neighbours:
//
//	   ┌───────────┐ ┌───────────┐
//	   a     b ───► c ───► d     e
//
// A member that closes a wire on purpose sends a close notification first. A wire that is closed
// without a close notification is broken, and starts a crash check: see crash_check.go. A reset
// starts none, because firewalls send resets, and neither does a wire through a proxy: see
// swim.PathOf.

const (
	// maxAccepted is how many wires of other members this node keeps. It leaves room for members
	// whose tables differ from that of this node.
	maxAccepted = 2 * swim.MaxWires

	// After a wire has ended or could not be opened, the next attempt comes one ProbeInterval
	// later. The pause doubles with each failure, up to maxRedialDelay intervals.
	maxRedialDelay = 60

	// In a mass start, the neighbours change again and again. So a starved node opens a wire only to a member that has been
	// its neighbour for starvedDialDelay rounds. If all waited for their recovery, the wires would starve them anew.
	starvedDialDelay = 6

	// maxPreemptiveRefutes is how often broken wires can make this node call out in one ProbeInterval.
	maxPreemptiveRefutes = 2

	// The end of a wire starts no crash check within 1/justRefutedDivisor of the shortest ack
	// timeout after a refutation: see IdleConnEnded.
	justRefutedDivisor = 10
)

// idleConn is this node's end of a wire.
type idleConn struct {
	member *member
	at     netip.AddrPort // the address of member when the wire was made
	id     swim.DialID    // 0 during a pause
	since  time.Time      // when the wire was opened; zero while it is not open
	path   swim.ConnPath  // during a pause, that of the last attempt

	refuted  time.Time // when this node last read a refutation of the member
	accepted bool      // the member has opened the wire

	// Of a wire that this node opens, in rounds of probes:
	delay     int // after the last failure
	delayLeft int
}

// current reports whether the member is still where the wire leads.
func (w *idleConn) current() bool { return !w.member.Gone() && w.member.Addr() == w.at }

// unproven reports whether anybody may have opened the wire in the name of the member.
func (w *idleConn) unproven() bool { return w.accepted && w.path == swim.PathOtherHost }

// idleConns holds the wires of a node.
type idleConns struct {
	ends    []*idleConn
	broken  []brokenConn // the last maxAccepted
	refutes int          // in this round of probes
}

type brokenConn struct {
	member *member
	at     time.Time
}

// keepsWires reports whether this node opens and accepts wires.
func (c *Core) keepsWires() bool {
	return c.self != nil && c.self.Record().AcceptsWires() && !c.leaving
}

// The two directions in the order of ranks.
const (
	following = 1
	preceding = -1
)

// neighbours appends the n members with wires that are next to this node in one direction, or
// as many as there are.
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

// hasAliveNeighbour reports whether one of the members that should have a wire with m is alive.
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

// maintainConns closes the wires that are no longer needed, and opens one that is missing. It runs
// in each round of probes, so members that come and go cause few streams.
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

// close forgets the wires that match, and asks the shell for a close notification on the open ones.
func (ws *idleConns) close(fx *swim.Effects, matches func(*idleConn) bool) {
	ws.ends = slices.DeleteFunc(ws.ends, func(w *idleConn) bool {
		unwanted := matches(w)
		if unwanted && !w.since.IsZero() {
			fx.WiresToClose = append(fx.WiresToClose, w.id)
		}
		return unwanted
	})
}

// IdleConnOpened says that the member has answered the request of a DialIdleConn. If it returns false, the
// wire is of no use, and the shell must send a close notification.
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

// AcceptIdleConn handles the request for a wire. from is what this node sees of the other end.
// AcceptIdleConn returns the ID of the wire, or 0 to refuse it. The opener must learn the path if the wire is
// accepted or proxied.
//
// A member behind a NAT, or with several interfaces, connects from another host than it
// announces. Its wire is accepted, because the member learns from it when this node crashes.
// But that wire starts no crash check here, and never takes the place of another one.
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
			makesRoom := full && old.unproven()
			return replaced || makesRoom
		})
		c.verifyBySource(now, backport.New(m.Endpoint()), req.SourceNode)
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

// IdleConnEnded says that a wire has ended, or could not be opened.
func (c *Core) IdleConnEnded(now time.Time, id swim.DialID, how swim.ConnEnding) {
	w := c.wires.find(func(w *idleConn) bool { return w.id == id })
	if w == nil {
		return
	}
	// If a wire ends at once, the other member may have given up before it knew that the wire
	// was open.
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
	if w.unproven() && !c.lacksConnFrom(now, w.member) {
		return // probably somebody else opened it in the member's name
	}
	c.recordBrokenConn(now, w.member)
	// After a pause, this node may read a new process's refutation just before it sees the old
	// process's wire end. That end must start no crash check.
	// So a crash within milliseconds after a refutation may be detected only after the suspicion timeout.
	justRefuted := now.Sub(w.refuted) < c.p.ShortestAckTimeout()/justRefutedDivisor
	provenPath := w.path != swim.PathUnchecked && !w.unproven()
	if how == swim.ConnClosed && provenPath && !justRefuted {
		c.startCrashCheck(now, w.member, true)
	}
}

// recordRefutation records on the wires to m that m has refuted: see IdleConnEnded.
func (ws *idleConns) recordRefutation(now time.Time, m *member) {
	for _, w := range ws.ends {
		if w.member == m {
			w.refuted = now
		}
	}
}

// lacksConnFrom reports whether m should have opened a wire to this node, and none is open. Otherwise
// an unproven wire that has ended was probably a non-member's, and is no reason to call out.
func (c *Core) lacksConnFrom(now time.Time, m *member) bool {
	return c.wires.find(func(w *idleConn) bool { return w.accepted && w.member == m }) == nil &&
		slices.Contains(c.neighbours(nil, now, preceding, c.p.Wires), m)
}

// recordBrokenConn notes that the wire to m has broken, and schedules refuteToNeighbours. The
// delay lets the neighbours notice their broken wires first. Otherwise they would accuse the new
// incarnation. Their verdict waits longer: see declareDue.
func (c *Core) recordBrokenConn(now time.Time, m *member) {
	w := &c.wires
	w.broken = append(w.broken[max(0, len(w.broken)+1-maxAccepted):], brokenConn{m, now})
	if !c.rounds[roundPreemptiveRefute].Scheduled() && c.p.Has(swim.MechCallOut) {
		c.timers.Set(now, &c.rounds[roundPreemptiveRefute], now.Add(c.p.ShortestAckTimeout()/2))
	}
}

// refuteToNeighbours refutes in advance if this node has lost enough wires for its neighbours to
// declare it dead. A proxy that was not found may have closed the wires, and members of 0.1.0 take even a
// reset for a crash. A firewall may now reject everything, so that this
// node would not hear the accusation. The neighbours get the refutation directly, because they
// decide. A wire does not count if another witness confirms that its member has crashed.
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
		return // wires can break faster than the limit of incarnations rises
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

// Witnessing reports whether enough members have a wire whose end would tell them of a crash of this node.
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
