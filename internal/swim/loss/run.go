package loss

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// Action is what the core must do about the member Report.Node, which is in the member list.
type Action struct {
	Kind     ActionKind
	Report   wire.LossReport
	Seq      uint32    // the sequence number of a ping
	Via      string    // the member that PingIndirectly asks
	Deadline time.Time // when a PingOverStream times out
}

// ActionKind says what an Action does.
type ActionKind uint8

const (
	// Ping sends a UDP ping. If Action.Report states a packet loss (Percent is not 0), the ping
	// carries it.
	Ping ActionKind = iota
	PingIndirectly
	PingOverStream
	SendReport // tell several members about the packet loss or recovery
	// Hide removes the member from Members, and Show puts it back.
	Hide
	Show
	Release // put a returned member into Members, now that its loss check has ended
)

const (
	// A packet-loss check sends TCP pings, and forwards a peer's loss report, only after
	// firstLosses pings have gone unanswered. So a forged report about a healthy member does not
	// spread.
	firstLosses = 3

	// After this node has disproved a report that a member loses packets, it ignores copies of the
	// report for disprovedFor probe intervals.
	disprovedFor = 5

	// If a member that loses packets dies, that loss is remembered for rememberedFor probe
	// intervals. If it returns within that time, it stays out of Members.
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
	return d.showExcess(actions)
}

// showExcess puts members back into Members if more are removed for packet loss than the cluster
// size allows. It appends a Show action for each.
func (d *Detector) showExcess(actions []Action) []Action {
	hidden := d.hidden()
	if len(hidden) <= d.limit(nil) {
		return actions
	}
	for _, s := range hidden {
		if !d.hasRoomFor(s.report.Node) {
			d.Forget(s.report.Node)
			actions = append(actions, Action{Kind: Show, Report: s.report})
		}
	}
	return actions
}

// moved handles a tracked member that now has another address. It forgets the member's packet loss,
// and puts it back into Members.
func (d *Detector) moved(s *subject) []Action {
	d.Forget(s.report.Node)
	switch {
	case s.hidden:
		return []Action{{Kind: Show, Report: s.report}}
	case s.held:
		return []Action{{Kind: Release, Report: s.report}}
	}
	return nil
}

// advance takes the next step for the tracked member s: it checks for packet loss or for recovery.
// If nothing is left to do, it forgets s.
func (d *Detector) advance(now time.Time, s *subject) []Action {
	m := d.table.Peek(s.report.Node)
	gone := m == nil || m.Gone()
	switch {
	case s.hidden && gone && now.Sub(s.present) < rememberedFor*d.interval():
		d.planAttempt(now, s)
	case s.hidden && !gone:
		return d.tryRecovery(now, s, m)
	case !s.shownAt.IsZero() && !gone:
		return d.correctReports(now, s)
	case !s.hidden && s.check != nil && m != nil:
		return d.evaluate(now, s, m)
	default:
		d.Forget(s.report.Node)
	}
	return nil
}

// evaluate continues a check of m for packet loss: it sends the next ping, or acts on the result.
func (d *Detector) evaluate(now time.Time, s *subject, m *table.Member) (actions []Action) {
	c := s.check
	result := c.result(now, d.interval())
	switch {
	case result == undecided:
		return d.pingAgain(now, s, m)
	case result == lossy && d.hasRoomFor(m.Name()) && d.reachesOthers(m.Name()):
		return d.hide(now, s)
	case c.kind == confirmation: // keep s, so that copies of the loss report are ignored
		s.check = nil
		s.due = now.Add(disprovedFor * d.interval())
	default:
		rest := time.Duration(c.rest(now)) * d.interval()
		d.restUntil = swim.MaxTime(d.restUntil, now.Add(rest))
		d.Forget(m.Name())
	}
	if s.held {
		s.held = false
		actions = append(actions, Action{Kind: Release, Report: s.report})
	}
	return actions
}

// hide removes a member from Members, because a check has shown that it loses too many packets.
func (d *Detector) hide(now time.Time, s *subject) (actions []Action) {
	c := s.check
	if c.kind == measurement {
		s.report.By = d.p.Name
		s.report.Percent = c.percent(now)
	}
	// If this node had to wait for its turn to check the loss report, so had others. They may have
	// checked at a moment without loss, so send them the report again.
	hasWaited := c.scheduledAt.After(c.since)
	if c.kind == measurement || hasWaited {
		actions = append(actions, Action{Kind: SendReport, Report: s.report})
	}
	s.hidden, s.present = true, now
	d.planAttempt(now, s)
	return append(actions, Action{Kind: Hide, Report: s.report})
}

// pingAgain sends the next ping of a check for packet loss.
func (d *Detector) pingAgain(now time.Time, s *subject, m *table.Member) []Action {
	c := s.check
	next := Action{Kind: Ping, Report: s.report, Seq: c.nextSeq()}
	if c.nextIsIndirect(now) {
		next.Via = d.chooseIndirectPeer(now, c, m)
	}
	if next.Via != "" {
		next.Kind = PingIndirectly
	}
	c.pings = append(c.pings, ping{sent: now, via: next.Via})
	s.due = now.Add(d.pingGap(now, c))
	actions := []Action{next}

	overdue := c.overdue(now)
	if missed := len(overdue) - countAcks(overdue); missed < firstLosses {
		return actions
	}
	if c.kind == confirmation && !c.reportSent {
		c.reportSent = true
		actions = append(actions, Action{Kind: SendReport, Report: s.report})
	}

	if !d.p.PingsOverStream(&m.Record().Node) {
		c.void = true // without TCP pings, a loss of UDP alone cannot be ruled out
	} else if c.wantsStream(now) {
		c.dialing = true
		deadline := now.Add(d.streamWait(c))
		actions = append(actions, Action{Kind: PingOverStream, Report: s.report, Seq: next.Seq, Deadline: deadline})
	}
	return actions
}

// wantsStream reports whether a check that has lost pings should send a TCP ping now. The check of
// a peer's loss report first waits for its scheduled time, and stops TCP pings after one has
// failed.
func (c *check) wantsStream(now time.Time) bool {
	if c.dialing || now.Before(c.scheduledAt) {
		return false
	}
	return c.kind == measurement || c.streamsFailed == 0
}

// chooseIndirectPeer returns the name of the member to ask for an indirect ping of m, or "".
func (d *Detector) chooseIndirectPeer(now time.Time, c *check, m *table.Member) string {
	mayAsk := func(h *table.Member) bool { return h != nil && h.Name() != m.Name() && d.isUsablePeer(now, h) }
	if via := c.goodPath(now); via != "" && mayAsk(d.table.Peek(via)) {
		return via
	}
	notAsked := func(h *table.Member) bool {
		return mayAsk(h) && !slices.ContainsFunc(c.pings, func(p ping) bool { return p.via == h.Name() })
	}
	// Prefer members that were not asked yet, so that a path without loss is found soon.
	for _, eligible := range []func(*table.Member) bool{notAsked, mayAsk} {
		for _, h := range d.table.Pick(1, d.rng, eligible) {
			return h.Name()
		}
	}
	return ""
}
