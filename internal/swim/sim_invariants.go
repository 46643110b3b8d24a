package swim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/wire"
)

// Violation is an invariant of the core that does not hold.
type Violation struct {
	Rule string // the same for all violations of one invariant
	Text string
}

func (v *Violation) Error() string { return v.Text }

// Check returns a Violation for each invariant that does not hold after a step. It is
// for tests.
func (c *Core) Check() error { return c.CheckAt(time.Time{}) }

// CheckAt is Check, and also checks that no suspicion lasts too long. now is the time of
// the step.
func (c *Core) CheckAt(now time.Time) error {
	k := checker{c: c, now: now, waits: c.waits()}
	k.self()
	k.members()
	k.view()
	k.zones()
	k.probes()
	k.wires()
	k.watches()
	k.deadlines()
	k.bounds()
	return errors.Join(k.errs...)
}

// checker collects the violations of one call of CheckAt.
type checker struct {
	c     *Core
	now   time.Time // zero: not known
	waits waits
	errs  []error

	// Numbers of members: suspect, being probed, with a last look, and hidden from users.
	suspicions, probed, looks, hidden int
	departures, formers               int // members that leave, and names that have moved
}

func (k *checker) broken(rule string, args ...any) {
	k.errs = append(k.errs, &Violation{rule, fmt.Sprintf(rule, args...)})
}

// self checks what the core believes about its own node.
func (k *checker) self() {
	c := k.c
	if score := c.health.score; score < 0 || score >= max(1, c.p.AwarenessMax) {
		k.broken("health score %d", score)
	}
	if c.self == nil {
		return // an AliveDelegate refused it
	}
	if c.table.named(c.p.Name) != c.self {
		k.broken("has lost itself")
	}
	if !c.leaving && c.self.node.State != Alive {
		k.broken("believes itself in state %d", c.self.node.State)
	}
	if c.self.incarnation != c.incarnation {
		k.broken("own incarnation %d, in the table %d", c.incarnation, c.self.incarnation)
	}
}

// members checks the table.
func (k *checker) members() {
	c := k.c
	var counts [4]int
	unheard := 0
	for _, m := range c.table.all {
		n, r := m.node, m.details()
		counts[n.State]++
		if c.table.names.find(wire.Bytes(n.Name), c.table.all) != m {
			k.broken("%q is in the table and is not found by its name", n.Name)
		}
		if len(n.Name) > MaxNameLen || len(n.Meta) > MaxMeta {
			k.broken("a name of %d bytes, metadata of %d", len(n.Name), len(n.Meta))
		}
		if !n.addr().IsValid() {
			k.broken("%q has no valid address", n.Name)
		}
		if (r.suspicion != nil) != (n.State == Suspect) {
			k.broken("%q is in state %d with suspicion %v", n.Name, n.State, r.suspicion != nil)
		} else if r.suspicion != nil {
			k.suspicion(m, r.suspicion)
		}
		if r.probe != nil {
			k.probed++
		}
		if r.hidden {
			k.hidden++
		}
		if r.departure != nil {
			k.departures++
			if m.gone() {
				k.broken("%q is gone and about to leave", n.Name)
			}
		}
		if m.history().former != nil {
			k.formers++
		}
		if r.unheard {
			unheard++
		}
	}
	if unheard != c.unheard {
		k.broken("%d members are unheard, and %d are counted", unheard, c.unheard)
	}
	if counts != c.table.counts {
		k.broken("the table has %v members by state, and counts %v", counts, c.table.counts)
	}
	if gone := c.table.gone; len(gone) != c.table.len()-c.table.live() {
		k.broken("%d members are listed as gone, of %v by state", len(gone), counts)
	}
	for i, place := range c.table.gone {
		if m := c.table.all[place]; !m.gone() || i > 0 && compareRanks(c.table.all[c.table.gone[i-1]], m) >= 0 {
			k.broken("%q is wrong in the list of members that are gone", m.node.Name)
		}
	}
	names := 0
	for _, slot := range c.table.names.slots {
		if slot != 0 {
			names++
		}
	}
	if names != c.table.len() {
		k.broken("%d names for %d members", names, c.table.len())
	}
}

// zones checks that the zones have followed every change.
func (k *checker) zones() {
	t, z := &k.c.table, k.c.table.zones
	if z == nil {
		return
	}
	stale := 0
	for _, entry := range z.of {
		stale += int(entry / staleZone)
	}
	if len(z.of) > t.len() || stale != z.stale {
		k.broken("zones of %d members for %d, of which %d are stale and %d counted", len(z.of), t.len(), stale, z.stale)
	}
	if want := t.findNear(); !slices.Equal(z.near, want) {
		k.broken("the own zone has the places %v, and lists %v", want, z.near)
	}
}

// view checks that the sketch has followed every change.
func (k *checker) view() {
	if t := &k.c.table; t.sketch != nil && t.sketch[0] != t.newSketch(1)[0] {
		k.broken("the sketch is not that of the table")
	}
	if len(k.c.graves) > maxGraves {
		k.broken("%d graves", len(k.c.graves))
	}
}

// suspicion checks that a suspect has one deadline, at the right time.
func (k *checker) suspicion(m *member, sp *suspicion) {
	c := k.c
	k.suspicions++
	if !sp.timer.Scheduled() || sp.timer.Value != any(m) {
		k.broken("the suspicion of %q has no deadline of its own", m.node.Name)
	}
	if len(sp.confirmers) > sp.k+sp.extra {
		k.broken("the suspicion of %q counts %d of %d accusers", m.node.Name, len(sp.confirmers), sp.k+sp.extra)
	}
	if look := sp.look; look != nil {
		k.looks++
		if look.member != m || c.awaited[look.seq] != any(look) {
			k.broken("the last look at %q is lost", m.node.Name)
		}
	} else if m.details().departure == nil && !k.endsInTime(sp) {
		k.broken("the suspicion of %q ends at %v, not at its deadline %v", m.node.Name, sp.timer.At(), sp.deadline())
	}
}

// endsInTime reports whether a suspicion without a last look has the right deadline.
func (k *checker) endsInTime(sp *suspicion) bool {
	c, ends, due := k.c, sp.timer.At(), sp.deadline()
	if ends.Before(due) {
		// The last look begins an ack timeout earlier. That timeout may have been longer
		// when the deadline was set.
		return ends.Equal(sp.start) || !sp.askVerdictAt.IsZero() || c.mayRemind(sp) && !ends.Before(sp.remindAt) || c.mayLook(sp) && due.Sub(ends) <= max(c.p.ProbeTimeout, c.hearing.pace.most)
	}
	// A late accuser may move the deadline into the past: then the suspicion ends now. A
	// deaf node puts the end off by an interval, again and again.
	latest := k.now
	if c.hearing.deaf() {
		latest = latest.Add(max(c.p.ProbeInterval, c.p.ProbeTimeout))
	}
	return ends.Equal(due) || k.now.IsZero() || !ends.After(latest)
}

// probes checks that each probe belongs to one member.
func (k *checker) probes() {
	c := k.c
	for seq, what := range c.awaited {
		p, ok := what.(*probe)
		if !ok {
			continue
		}
		if seq != p.seq && seq != p.again || c.awaited[p.seq] != any(p) {
			k.broken("a probe of %q has lost its number", p.member.node.Name)
		}
		if seq != p.seq {
			continue // the second ping of a probe
		}
		if p.member.details().probe != p || !p.timer.Scheduled() {
			k.broken("a probe of %q has lost its member or its deadline", p.member.node.Name)
		}
		if c.table.named(p.member.node.Name) != p.member {
			k.probed++ // the member was forgotten meanwhile
		}
	}
	if k.probed != k.waits.probes {
		k.broken("%d members are being probed by %d probes", k.probed, k.waits.probes)
	}
	if k.looks != k.waits.looks {
		k.broken("%d suspects have a last look, of which %d are out", k.looks, k.waits.looks)
	}
}

// wires checks the wires and their alarms.
func (k *checker) wires() {
	c := k.c
	accepted := c.acceptedWires()
	if opened := len(c.wires.ends) - accepted; opened > c.p.Wires || accepted > maxAccepted || len(c.alarms.active) > maxAlarms {
		k.broken("%d wires opened, %d accepted, %d alarms", opened, accepted, len(c.alarms.active))
	}
	for _, a := range c.alarms.active {
		m := a.member
		if m.gone() || m.incarnation != a.incarnation || m.details().departure != nil || c.awaited[a.seq] != any(a) {
			k.broken("the alarm about %q has outlived its reason", m.node.Name)
		}
	}
}

// watches checks the heartbeats, and that no watch of a member that is gone is up.
func (k *checker) watches() {
	c := k.c
	pings := 0
	for name, h := range c.heartbeats {
		pings += len(h.pings)
		if !h.timer.Scheduled() || len(h.watches) == 0 || len(h.pings) > watchPings {
			k.broken("the heartbeat of %q has no deadline, no watch or too many pings", name)
		}
		m := c.table.named(name)
		for _, w := range h.watches {
			if w.up && (m == nil || m.gone()) {
				k.broken("%q is gone, and its watch is up", name)
			}
		}
	}
	if pings != k.waits.heartbeats {
		k.broken("heartbeats know of %d pings, and %d are awaited", pings, k.waits.heartbeats)
	}
}

// deadlines checks that every deadline has a reason, and that there is one for the news.
func (k *checker) deadlines() {
	c, w := k.c, k.waits
	reasons := k.suspicions + w.probes + w.relays + w.pings + w.greetings + k.departures + k.formers + len(c.claims) + w.lateLooks
	for _, t := range [...]*deadline.Item[any]{&c.probeTimer, &c.gossipTimer, &c.pushPullTimer, &c.reapTimer, &c.callOutTimer, &c.heal.timer} {
		if t.Scheduled() {
			reasons++
		}
	}
	loadRound := c.load != nil && c.load.timer.Scheduled()
	if loadRound {
		reasons++
	}
	reasons += len(c.alarms.active)
	reasons += len(c.heartbeats) + len(c.inquiries)
	held := 0
	for _, f := range c.flaps {
		if !f.timer.Scheduled() {
			continue
		}
		held++
		if m := c.table.named(f.name); m == nil || !m.details().hidden || m.gone() {
			k.broken("%q is held down though it is not here", f.name)
		}
	}
	if held != k.hidden && !c.p.ConfirmNewcomers {
		k.broken("%d members are held down, %d are hidden", held, k.hidden)
	}
	if reasons += held; reasons != c.timers.Len() {
		k.broken("%d deadlines for %d reasons", c.timers.Len(), reasons)
	}
	if c.Queued() > 0 && c.p.GossipInterval > 0 && c.p.GossipNodes > 0 && !loadRound && (c.load != nil || !c.gossipTimer.Scheduled()) {
		k.broken("%d messages queued and no gossip round to come", c.Queued())
	}
}

// maxStreams is how many streams there may be besides those of probes and looks:
// push/pulls, and those of healing, of which one begins every second at most.
const maxStreams = 16

// bounds checks that nothing grows without limit.
func (k *checker) bounds() {
	c, w := k.c, k.waits
	if c.Queued() > c.table.len() {
		k.broken("%d messages queued about %d members", c.Queued(), c.table.len())
	}
	if len(c.dials) > w.probes+w.looks+len(c.alarms.active)+maxStreams {
		k.broken("%d streams for %d probes and %d last looks", len(c.dials), w.probes, w.looks)
	}
	if len(c.claims) > maxClaims {
		k.broken("%d claims", len(c.claims))
	}
	for _, cl := range c.claims {
		if cl.member.node.State == Left || c.table.named(cl.member.node.Name) != cl.member {
			k.broken("the name of %q is free, and a claim to it waits", cl.member.node.Name)
		}
	}
	if len(c.flaps) > maxFlaps {
		k.broken("%d names have a penalty", len(c.flaps))
	}
	if len(c.heal.lost) > maxLost || len(c.heal.seeds) > maxSeeds || w.reunions > 1 {
		k.broken("%d lost members, %d seeds, %d attempts to reach them", len(c.heal.lost), len(c.heal.seeds), w.reunions)
	}
	if len(c.cluster) > maxClusterIDs*clusterIDLen {
		k.broken("%d bytes of cluster ids", len(c.cluster))
	}
	for _, l := range c.heal.lost {
		if m := c.table.named(l.node.Name); m != nil && !m.gone() && m.node.addr() == l.node.addr() {
			k.broken("still looks for %q, which is here", l.node.Name)
		}
	}
}

// waits counts what waits for acks.
type waits struct {
	probes, looks, departures, relays, pings, reunions, greetings int
	heartbeats                                                    int // their pings
	lateLooks                                                     int // looks that have yet to try a stream
}

func (c *Core) waits() (w waits) {
	for seq, what := range c.awaited {
		switch what := what.(type) {
		case *probe:
			if seq == what.seq { // and not its second ping
				w.probes++
			}
		case *lastLook:
			w.looks++
			if what.timer.Scheduled() {
				w.lateLooks++
			}
		case *departure:
			w.departures++
		case *relay:
			w.relays++
		case *userPing:
			w.pings++
		case *heartbeat:
			w.heartbeats++
		case *greeting:
			w.greetings++
		case *lostPing:
			w.reunions++
		}
	}
	return w
}

// CheckRest returns an error while the core does more than probing and regular push/pulls.
// In a healthy cluster without news it must stop that. CheckRest is for tests.
func (c *Core) CheckRest() error {
	// Only answers of others can improve a health score.
	unwell := c.health.score > 0 && c.table.live() > 1
	if w := c.waits(); c.Queued() > 0 || w.relays+w.pings+w.looks+w.departures > 0 || unwell {
		return fmt.Errorf("still has %d messages queued, %d relays, %d pings, %d last looks, %d departures, health score %d",
			c.Queued(), w.relays, w.pings, w.looks, w.departures, c.health.score)
	}
	return nil
}
