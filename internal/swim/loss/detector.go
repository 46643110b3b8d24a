package loss

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// Detector holds the checks of one node, and the members that it hides. After an input, the core must call Run at
// the time that Next returns.
type Detector struct {
	p            *swim.Params
	table        *table.Table // only read
	rng          *rand.Rand
	isUsablePeer func(time.Time, *table.Member) bool

	subjects    []*subject
	probes      [recentProbes]lostProbe // the last ones, the oldest first; zero if the first ping was answered
	restUntil   time.Time               // no measurement begins sooner
	reportIndex int                     // which report the next probe carries
	changed     time.Time               // when a subject may have moved or returned; zero after Run

	dead   string // the last member whose suspicion has run out
	deadAt time.Time

	own   wire.LossReport // the last report about this node; zero if probes have disproved it
	ownAt time.Time
}

// subject is a member that is being checked, is hidden, or has just recovered or disproved a report.
type subject struct {
	report    wire.LossReport // only Node is set during a measurement
	addr      netip.AddrPort
	check     *check // may be nil
	due       time.Time
	hidden    bool
	held      bool      // it has returned, and is not shown before its check ends
	recovered bool      // another member has reported that
	attempts  int       // of a recovery
	present   time.Time // when it was last alive or suspect

	shownAt       time.Time // when it has recovered, or zero
	reportedAgain bool      // since then: see correctReports
}

// lostProbe is a probe whose first ping has got no ack.
type lostProbe struct {
	name   string
	failed time.Time // when it began, if it has got no answer at all and no measurement has followed
}

const (
	// At most one member in hiddenShare is hidden, or one in a smaller cluster.
	hiddenShare = 4

	// maxReports bounds the reports that are being confirmed or have just been disproved.
	maxReports = 32

	// A node with more than ownLosses lost probes of other members among its recentProbes has a bad network itself.
	ownLosses    = 2
	recentProbes = 10

	// quickReturn is for how many intervals after its death a member that returns is measured. With 90 % loss,
	// its refutation can take over half a minute to arrive.
	quickReturn = 120

	// A member has one prober in each interval. After its refutation, only the lastProbers measure it.
	lastProbers = 4

	// ownReportLasts is for how many intervals a report about this node counts.
	ownReportLasts = 30

	// A check waits at least ackRoundTrips average round trips for each ack.
	ackRoundTrips = 5
)

// New returns a Detector that hides no member. isUsablePeer says which members may be asked for indirect pings.
func New(p *swim.Params, members *table.Table, rng *rand.Rand, isUsablePeer func(time.Time, *table.Member) bool) Detector {
	return Detector{p: p, table: members, rng: rng, isUsablePeer: isUsablePeer}
}

// interval is the unit of all times but those of a recovery. Its lower limit keeps a busy machine from looking like a lossy one.
func (d *Detector) interval() time.Duration {
	return max(d.p.ProbeInterval, d.p.ProbeTimeout, 100*time.Millisecond)
}

func (d *Detector) find(name string) *subject {
	if i := slices.IndexFunc(d.subjects, func(s *subject) bool { return s.report.Node == name }); i >= 0 {
		return d.subjects[i]
	}
	return nil
}

// Hides returns the report because of which a member is hidden. The report is zero if there is none.
func (d *Detector) Hides(name string) wire.LossReport {
	if s := d.find(name); s != nil && s.hidden {
		return s.report
	}
	return wire.LossReport{}
}

// limit returns how many members may be hidden. The candidate, which may be nil, counts as a member even if it is
// dead, because a lossy member soon returns.
//
// Without pings over streams that is none, because a member that loses
// only UDP packets, and answers every request, looks the same as one with a bad cable.
func (d *Detector) limit(candidate *table.Member) int {
	if d.p.KeepLossy || !d.p.StreamPings || d.p.ProbeInterval <= 0 {
		return 0
	}
	members := d.table.Live()
	if candidate != nil && candidate.Gone() {
		members++
	}
	return max(1, members/hiddenShare)
}

// hidden returns the subjects that are hidden although they are alive or suspect.
func (d *Detector) hidden() (found []*subject) {
	for _, s := range d.subjects {
		if m := d.table.Peek(s.report.Node); s.hidden && m != nil && !m.Gone() {
			found = append(found, s)
		}
	}
	return found
}

// hasRoomFor reports whether the limit allows to hide that member. The first names have precedence, so that all nodes
// hide the same members if too many were reported at once.
func (d *Detector) hasRoomFor(name string) bool {
	ahead := slices.DeleteFunc(d.hidden(), func(s *subject) bool { return s.report.Node >= name })
	return len(ahead) < d.limit(d.table.Peek(name))
}

// reachesOthers reports whether the probes of all members but that one show a good network.
func (d *Detector) reachesOthers(name string) bool {
	lost := 0
	for _, p := range d.probes {
		if p.name != "" && p.name != name {
			lost++
		}
	}
	return lost <= ownLosses
}

// Outcome says how a probe has ended.
type Outcome uint8

// The outcomes.
const (
	FirstPing  Outcome = iota // was answered
	LaterPing                 // or an indirect one was answered
	OnlyStream                // was answered
	NoAnswer
)

// Probed notes the end of a probe that began at sent. A member that does not answer at all has usually crashed, so
// it is measured only when it refutes.
func (d *Detector) Probed(now, sent time.Time, m *table.Member, how Outcome) {
	var probe lostProbe
	if how != FirstPing {
		if d.Hides(m.Name()).Percent > 0 {
			return
		}
		probe.name = m.Name()
	}
	if how == NoAnswer {
		probe.failed = sent
	}
	copy(d.probes[:], d.probes[1:])
	d.probes[recentProbes-1] = probe
	if how == FirstPing && d.reachesOthers("") {
		d.own = wire.LossReport{} // or the next fault of another member would seem to confirm it
	}
	if how == LaterPing {
		d.measure(now, sent, m)
	}
}

// Refuted notes that m has announced a new incarnation, so its process runs.
func (d *Detector) Refuted(now time.Time, m *table.Member) {
	s := d.find(m.Name())
	if s != nil {
		d.changed = now
		if c := s.check; c != nil && len(c.pings) > 0 {
			c.pings[len(c.pings)-1].refuted = true
		}
	}
	for i := len(d.probes) - 1; i >= 0; i-- {
		if p := &d.probes[i]; p.name == m.Name() && now.Sub(p.failed) < lastProbers*d.interval() {
			d.measure(now, p.failed, m)
			p.failed = time.Time{}
		}
	}
}

// measure begins a measurement, unless one is in progress or could not succeed.
func (d *Detector) measure(now, since time.Time, m *table.Member) {
	if d.isMeasuring() || now.Before(d.restUntil) {
		return
	}
	isSubject := d.find(m.Name()) != nil
	if isSubject || len(d.hidden()) >= d.limit(m) {
		return
	}
	canPingIndirectly := d.table.Live() > 2 && d.p.IndirectChecks > 0
	if canPingIndirectly && d.reachesOthers(m.Name()) {
		s := &subject{report: wire.LossReport{Node: m.Name()}, addr: m.Addr(), due: now}
		s.check = d.newCheck(measurement, since, m)
		d.subjects = append(d.subjects, s)
	}
}

func (d *Detector) isMeasuring() bool {
	return slices.ContainsFunc(d.subjects, func(s *subject) bool {
		return s.check != nil && s.check.kind == measurement
	})
}

func (d *Detector) newCheck(k kind, since time.Time, m *table.Member) *check {
	wait := max(d.shortestWait(), ackRoundTrips*m.RTT.Average())
	return &check{kind: k, first: d.rng.Uint32(), since: since, wait: wait}
}

// shortestWait allows for hashicorp/memberlist, which sends its nack after a whole ProbeTimeout.
func (d *Detector) shortestWait() time.Duration {
	return withMargin(max(d.p.ProbeTimeout, d.interval()/2))
}

// withMargin returns how long to wait for an answer that is expected within that time.
func withMargin(expected time.Duration) time.Duration { return expected * 5 / 4 }

// streamWait returns how long a TCP ping of c may take. It needs two round trips, and the acks of c tell best how long those are.
func (d *Detector) streamWait(c *check) time.Duration {
	if c.acks == 0 {
		return c.wait
	}
	return max(d.shortestWait(), withMargin(2*c.slowestAck))
}

// Reported handles a report about m. It returns false if too many reports wait.
func (d *Detector) Reported(now time.Time, m *table.Member, r wire.LossReport) bool {
	s := d.find(r.Node)
	switch {
	case r.Node == d.p.Name:
		d.own, d.ownAt = r, now
	case r.Percent == 0: // the report of a recovery
		if s != nil && s.hidden {
			s.recovered, s.due = true, now
		}
	case s != nil && s.report.Percent > 0:
		s.reportedAgain = true
	case !d.reachesOthers(r.Node), !d.hasRoomFor(r.Node): // this node could not hide m
	case s != nil: // a confirmation is quicker than the rest of the measurement
		s.report = r
		s.check = d.newCheck(confirmation, now, m)
	case len(d.subjects)-len(d.hidden()) >= maxReports:
		return false
	default:
		d.planConfirmation(now, m, r)
	}
	return true
}

// planConfirmation adds a confirmation of r, which begins shortly before this node's turn.
func (d *Detector) planConfirmation(now time.Time, m *table.Member, r wire.LossReport) {
	scheduledAt := now.Add(d.confirmationWait())
	begins := swim.MaxTime(now, scheduledAt.Add(-earlyTime*d.interval()))
	c := d.newCheck(confirmation, begins, m)
	c.scheduledAt = scheduledAt
	d.subjects = append(d.subjects, &subject{report: r, addr: m.Addr(), due: begins, check: c})
}

// Own returns a recent report about this node, if its own probes bear it out. Otherwise the report is zero.
func (d *Detector) Own(now time.Time) wire.LossReport {
	if now.Sub(d.ownAt) >= ownReportLasts*d.interval() || d.reachesOthers("") {
		return wire.LossReport{}
	}
	return d.own
}

// NextReport returns a report for a probe to carry, so that it reaches members which have joined since, or missed it.
// The report is zero if no member is hidden.
func (d *Detector) NextReport() wire.LossReport {
	hidden := d.hidden()
	if len(hidden) == 0 {
		return wire.LossReport{}
	}
	d.reportIndex = (d.reportIndex + 1) % len(hidden)
	return hidden[d.reportIndex].report
}

// TimedOut notes that a member was declared dead without a sign of a crash.
func (d *Detector) TimedOut(now time.Time, name string) { d.dead, d.deadAt = name, now }

// Joins notes that m, which is still dead in the table, joins at that address. A member that returns soon after its
// suspicion has run out may have lost its refutations. It is measured before it is shown, or users would see it leave twice.
// That does not apply in a push/pull, because Join promises that its members are listed. Only a few nodes measure, because
// all see the member return together.
func (d *Detector) Joins(now time.Time, m *table.Member, at netip.AddrPort, byPushPull bool) {
	if s := d.find(m.Name()); s != nil && s.addr != at {
		d.Forget(m.Name()) // the loss at another address says nothing about it
	}
	justTimedOut := m.Name() == d.dead && now.Sub(d.deadAt) <= quickReturn*d.interval()
	if byPushPull || !justTimedOut || m.Addr() != at {
		return
	}
	if d.follows(m) {
		d.measure(now, now, m)
	}
	if s := d.find(m.Name()); s != nil && s.check != nil {
		s.held = true
	}
}

// follows reports whether this node is one of the firstCheckers behind m, in the order of ranks. A random choice would
// sometimes take twice as many.
func (d *Detector) follows(m *table.Member) bool {
	for distance := 1; distance <= min(firstCheckers, d.table.Live()); distance++ {
		if d.table.PresentAfter(m, distance).Name() == d.p.Name {
			return true
		}
	}
	return false
}

// Holds reports whether a member must not be shown.
func (d *Detector) Holds(name string) bool {
	s := d.find(name)
	return s != nil && (s.hidden || s.held)
}

// Forget ends all that concerns a member which has left.
func (d *Detector) Forget(name string) {
	d.subjects = slices.DeleteFunc(d.subjects, func(s *subject) bool { return s.report.Node == name })
}

// Len returns the number of members that the Detector has to do with. Each has one stream at most.
func (d *Detector) Len() int { return len(d.subjects) }
