package loss

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// Action is what the core must do about the member Report.Node, which is in the table.
type Action struct {
	Verb     Verb
	Report   wire.LossReport
	Seq      uint32    // of a ping
	Via      string    // the member that PingIndirectly asks
	Deadline time.Time // of PingOverStream
}

// Verb says what an Action does.
type Verb uint8

// The verbs.
const (
	Ping Verb = iota // with the report, if that has a Percent
	PingIndirectly
	PingOverStream
	Tell // the report to several members
	Hide
	Show
	Release // show a member that was only held for its check
)

const (
	// A check opens streams, and passes its report on, only when it has missed that many acks. So a forged report
	// about a healthy member does not spread.
	firstLosses = 3

	// A disproved report is ignored for that many intervals.
	disprovedFor = 5

	// A hidden member that has died stays hidden if it returns within that many intervals.
	rememberedFor = 300
)

// Next returns when Run is due, or zero.
func (d *Detector) Next() time.Time {
	next := d.changed
	for _, s := range d.subjects {
		if next.IsZero() || s.due.Before(next) {
			next = s.due
		}
	}
	return next
}

// Run continues the checks that are due, and returns what is to be done.
func (d *Detector) Run(now time.Time) (actions []Action) {
	d.changed = time.Time{}
	for _, s := range slices.Clone(d.subjects) {
		if m := d.table.Peek(s.report.Node); m != nil && m.Addr() != s.addr {
			actions = append(actions, d.moved(s)...)
		} else if !s.due.After(now) {
			actions = append(actions, d.advance(now, s)...)
		}
	}
	if hidden := d.hidden(); len(hidden) > d.limit(nil) {
		for _, s := range hidden {
			if !d.hasRoomFor(s.report.Node) {
				d.Forget(s.report.Node)
				actions = append(actions, Action{Verb: Show, Report: s.report})
			}
		}
	}
	return actions
}

// moved forgets a member whose name has gone to another address without a death in between.
func (d *Detector) moved(s *subject) []Action {
	d.Forget(s.report.Node)
	switch {
	case s.hidden:
		return []Action{{Verb: Show, Report: s.report}}
	case s.held:
		return []Action{{Verb: Release, Report: s.report}}
	}
	return nil
}

func (d *Detector) advance(now time.Time, s *subject) []Action {
	m := d.table.Peek(s.report.Node)
	gone := m == nil || m.Gone()
	switch {
	case s.hidden && gone && now.Sub(s.present) < rememberedFor*d.interval():
		s.check, s.due = nil, now.Add(d.attemptPause())
	case s.hidden && !gone:
		return d.tryRecovery(now, s, m)
	case !s.shownAt.IsZero() && !gone:
		return d.correctReports(now, s)
	case !s.hidden && s.check != nil && m != nil:
		return d.judge(now, s, m)
	default:
		d.Forget(s.report.Node)
	}
	return nil
}

// judge continues a measurement or a confirmation.
func (d *Detector) judge(now time.Time, s *subject, m *table.Member) (actions []Action) {
	c := s.check
	result := c.verdict(now, d.interval())
	switch {
	case result == undecided:
		return d.pingAgain(now, s, m)
	case result == lossy && d.hasRoomFor(m.Name()) && d.reachesOthers(m.Name()):
		if c.kind == measurement {
			s.report.By, s.report.Percent = d.p.Name, c.percent(now)
		}
		hasWaited := c.turn.After(c.since) // then other nodes have too, and their turns may have fallen into a good moment
		if c.kind == measurement || hasWaited {
			actions = append(actions, Action{Verb: Tell, Report: s.report})
		}
		s.hidden, s.present = true, now
		s.check, s.due = nil, now.Add(d.attemptPause())
		return append(actions, Action{Verb: Hide, Report: s.report})
	case c.kind == confirmation:
		s.check, s.due = nil, now.Add(disprovedFor*d.interval())
	default:
		d.restUntil = swim.MaxTime(d.restUntil, now.Add(time.Duration(c.rest(now))*d.interval()))
		d.Forget(m.Name())
	}
	if s.held {
		s.held = false
		actions = append(actions, Action{Verb: Release, Report: s.report})
	}
	return actions
}

// pingAgain sends the next ping of a measurement or a confirmation.
func (d *Detector) pingAgain(now time.Time, s *subject, m *table.Member) []Action {
	c, n := s.check, len(s.check.pings)
	next := Action{Verb: Ping, Report: s.report, Seq: c.first + uint32(n)}
	if c.nextIsIndirect(now) {
		next.Via = d.chooseHelper(now, c, m)
	}
	if next.Via != "" {
		next.Verb = PingIndirectly
	}
	c.pings = append(c.pings, ping{sent: now, via: next.Via})
	s.due = now.Add(d.pingPause(now, c))
	actions := []Action{next}
	if overdue := c.overdue(now); len(overdue)-countAcks(overdue) < firstLosses {
		return actions
	}
	if c.kind == confirmation && !c.told {
		c.told = true
		actions = append(actions, Action{Verb: Tell, Report: s.report})
	}
	switch {
	case !d.p.PingsOverStream(&m.Record().Node):
		c.void = true // see limit
	case now.Before(c.turn):
	case !c.dialing && (c.kind == measurement || c.streamsFailed == 0):
		c.dialing = true
		actions = append(actions, Action{Verb: PingOverStream, Report: s.report, Seq: next.Seq, Deadline: now.Add(d.streamWait(c))})
	}
	return actions
}

// chooseHelper returns the name of the member that is to ping m, or "" if there is none.
func (d *Detector) chooseHelper(now time.Time, c *check, m *table.Member) string {
	mayHelp := func(h *table.Member) bool { return h != nil && h.Name() != m.Name() && d.isPartner(now, h) }
	if via := c.goodPath(now); via != "" && mayHelp(d.table.Peek(via)) {
		return via
	}
	notAsked := func(h *table.Member) bool {
		return mayHelp(h) && !slices.ContainsFunc(c.pings, func(p ping) bool { return p.via == h.Name() })
	}
	for _, eligible := range []func(*table.Member) bool{notAsked, mayHelp} { // so a good path is found soon
		for _, h := range d.table.Pick(1, d.rng, eligible) {
			return h.Name()
		}
	}
	return ""
}
