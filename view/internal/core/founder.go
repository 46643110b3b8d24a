package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// founder decides when an epoch begins. Members that get no lease report to the lowest name in sight, and that
// member decides.
type founder struct {
	*node
	expect   int
	suspects map[string]bool
	refused  report            // the last with an epoch that is too far ahead
	reports  map[string]report // state.MaxMembers at most
	manual   *Founding         // of the program, while it runs
	ended    uint64            // counts the orders

	helloAt, evaluateAt time.Duration
	stuckSince          time.Duration // since when all in sight have been without a lease
}

type report struct {
	*wire.Message
	at time.Duration
}

// Founding is a call of Found.
type Founding struct {
	Done    bool
	Refusal string // why no epoch has begun
	began   time.Duration
}

func (f *founder) reset() {
	clear(f.reports)
	f.stuckSince = 0
}

func (f *founder) handleReport(m *wire.Message) {
	if _, known := f.reports[m.From]; known || len(f.reports) < state.MaxMembers {
		f.reports[m.From] = report{m, f.now}
	}
	f.evaluateAt = min(f.evaluateAt, f.now+evaluateDelay(f.summary.Lease))
	if m.Has(wire.Leased) {
		f.stuckSince = 0
		if f.manual != nil {
			f.endManual(fmt.Sprintf("%q has a lease", m.From))
		}
	}
}

// run returns the number of members with which to found an epoch now, or 0.
func (f *founder) run(m *member, hello func() *wire.Message) (size int) {
	lease := f.summary.Lease
	if f.manual != nil {
		return f.runManual(hello)
	}
	if !m.served() && f.every(&f.helloAt, helloInterval(lease)) {
		f.sendHellos(m, hello)
	}
	if len(f.reports) == 0 || !f.every(&f.evaluateAt, evaluateInterval(lease)) {
		return 0
	}
	maps.DeleteFunc(f.reports, func(_ string, r report) bool { return f.now-r.at > reportTTL(r.Summary.Lease) })
	if f.roster != nil {
		return f.evaluateRoster(m)
	}
	return f.evaluate()
}

// sendHellos reports to the lowest name in sight, and looks for a group.
func (f *founder) sendHellos(m *member, hello func() *wire.Message) {
	f.send(f.peers[0], hello())
	f.send(f.peers[f.rand.IntN(len(f.peers))], hello()) // it answers if it knows more
	if m.tries > maxGoodTries {
		// Status needs these answers, because memberlist may take many seconds to find a failure.
		for _, s := range f.summary.VoterSet {
			f.ask(s.Name, hello())
		}
	}
	if f.roster != nil && f.roster.lowestIs(f.self.Name) && !m.inRunningGroup() {
		names := slices.Concat(f.roster.names, f.peers)
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			f.ask(name, hello())
		}
	}
}

func (f *founder) ask(name string, hello *wire.Message) {
	hello.Flags |= wire.Ask
	f.send(name, hello)
}

// runManual does not take silence for consent, because a firewall may drop only this member's packets.
func (f *founder) runManual(hello func() *wire.Message) (size int) {
	lease, silent := f.summary.Lease, ""
	if !f.every(&f.helloAt, manualAskInterval(lease)) {
		return 0
	}
	for _, name := range f.peers {
		if _, answered := f.reports[name]; !answered {
			f.ask(name, hello())
			if !f.suspects[name] {
				silent = name
			}
		}
	}
	if waited := f.now - f.manual.began; silent == "" && waited >= minManualWait(lease) {
		f.endManual("")
		return max(1, len(f.participants()))
	} else if waited >= manualTimeout(lease) {
		f.endManual(fmt.Sprintf("memberlist lists %q as alive, but it does not answer", silent))
	}
	return 0
}

func (f *founder) endManual(refusal string) {
	f.manual.Done, f.manual.Refusal = true, refusal
	f.manual = nil
	f.ended++
}

// evaluate is the rule for founding without an operator.
func (f *founder) evaluate() (size int) {
	size = f.gathered()
	if size == 0 {
		f.stuckSince = 0
		return 0
	}
	f.stuckSince = cmp.Or(f.stuckSince, f.now)
	voters := f.summary.VoterSet
	mayHaveState := len(voters) - count(voters, f.lostState)
	if mayHaveState <= len(voters)/2 {
		return size // there is no committee, or it can never decide again
	}
	absent := count(voters, func(s state.Voter) bool { return f.isUnavailable(s.Name) })
	waitedLong := f.now-f.stuckSince > stuckVotersTimeout(f.summary.Lease)
	if absent <= len(voters)/2 && f.anyVoterLostState() && waitedLong {
		// Voters have lost their state while the committee changed, and the rest cannot elect. The first view
		// waits until all in sight have given up their seats.
		return len(f.participants())
	}
	return 0
}

// anyVoterLostState also counts the former voters of a joint consensus.
func (f *founder) anyVoterLostState() bool {
	return slices.ContainsFunc(slices.Concat(f.summary.VoterSet, f.summary.Outgoing), f.lostState)
}

// gathered returns how many members a founding needs, if all in sight report here and are that many. Otherwise it
// returns 0. A group that was larger than Expect may be running on its other members, so all of them are needed.
func (f *founder) gathered() int {
	if f.justStartedAlone() || f.peers[0] != f.self.Name || slices.ContainsFunc(f.peers, f.isUnavailable) {
		return 0
	}
	participants := f.participants()
	expect := 1
	for _, r := range participants {
		expect = max(expect, r.Expect)
	}
	if count(participants, func(r report) bool { return r.Expect > 0 }) < expect || len(participants) < f.summary.Size {
		return 0
	}
	return max(expect, f.summary.Size)
}

// justStartedAlone reports whether the program may still be about to join a cluster that has a group.
func (f *founder) justStartedAlone() bool { return len(f.peers) == 1 && f.now-origin < f.summary.Lease }

// participants returns the reports of those that could join a first view. Members that FlapHold keeps out of sight are among them.
func (f *founder) participants() []report {
	return slices.DeleteFunc(slices.Collect(maps.Values(f.reports)), func(r report) bool { return f.isUnavailable(r.From) })
}

// isUnavailable reports whether a first view could not count on a member.
func (f *founder) isUnavailable(name string) bool {
	r, ok := f.reports[name]
	return !ok || r.Has(wire.Unfit|wire.Leaving)
}

// lostState reports whether a voter has come back without its state.
func (f *founder) lostState(s state.Voter) bool {
	r, ok := f.reports[s.Name]
	return ok && r.Disk != s.Disk
}

func count[T any](all []T, matches func(T) bool) (n int) {
	for _, x := range all {
		if matches(x) {
			n++
		}
	}
	return n
}
