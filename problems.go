package memberlist

import (
	"cmp"
	"errors"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/identity"
	"github.com/swimguard/memberlist/internal/shell/inbox"
	"github.com/swimguard/memberlist/internal/shell/joining"
	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// Problem is something that an operator should repair. The manual explains each of the [problem
// codes].
//
// [problem codes]: https://github.com/swimguard/memberlist/blob/main/docs/troubleshooting.md#problem-codes
type Problem struct {
	Code   string `json:"code"`   // such as "udp-blocked"; it never changes, and later releases may add codes
	Text   string `json:"text"`   // what this node has observed
	Remedy string `json:"remedy"` // what to do
}

// Problems returns what is wrong with the node, the most serious first, and each code once. A node
// is healthy if the list is empty. The log, the status page and the metric memberlist.problem show
// the same list.
//
// A condition that also occurs in normal restarts and rollouts is listed only when it has lasted
// for 40 s or more, whereas the other fields of Status show it at once. A node that has left or was
// shut down has no problems.
func (s Status) Problems() (all []Problem) {
	for line := range strings.Lines(s.ProblemLines) {
		code, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		all = append(all, Problem{code, text, problem.Remedy(code)})
	}
	return all
}

// diagnoser holds the components of a node that are consulted to find its problems.
type diagnoser struct {
	life     *life.Life
	report   *report.Reporter
	driver   *driver.Driver
	inbox    *inbox.Inbox
	keys     *seal.Source       // may be nil
	identity *identity.Identity // may be nil
}

// diagnosis is one run of a diagnoser. It collects fields of Status, and signs of problems. A sign
// becomes a problem when it has lasted for its minimum duration.
type diagnosis struct {
	diagnoser
	status Status
	signs  []problem.Sign
}

func (m *Memberlist) diagnoser() diagnoser {
	return diagnoser{life: m.life, report: m.report, driver: m.driver, inbox: m.inbox, keys: m.keySource, identity: m.identity}
}

// run diagnoses the node. It returns a Status in which only the fields about problems are set, and
// the current problems.
func (parts diagnoser) run() (Status, []problem.Sign) {
	e := diagnosis{diagnoser: parts}
	var c core.Condition
	e.driver.Read(func(s *core.Core) { c = s.Condition(time.Now()) })
	refused := e.driver.CutOffBySealing()
	e.status.Alone = e.inbox.Alone()
	e.status.Health = e.driver.Health()
	e.status.Doubtful = c.Doubtful
	e.status.NoQuickDetection = noQuickDetection(c.Witnessing, runtime.GOOS)
	e.membership(&c)
	e.seeds(&c)
	e.security(refused)
	if call, began, ok := e.life.Longest(); ok && time.Since(began) >= life.BlockedAfter {
		e.status.Blocked = call
		e.status.BlockedFor = time.Since(began)
		e.add(problem.SlowProgram, blockedText(call, e.status.BlockedFor))
	}
	e.network(&c, refused)
	if c.Leaving || e.life.Closing() {
		return e.status, nil
	}
	problems := e.report.Log.Problems().Update(e.signs)
	for _, p := range problems {
		e.status.ProblemLines += p.Code + ": " + logs.Escape(p.Text) + "\n"
	}
	return e.status, problems
}

// publish diagnoses the node, and reports its problems in the log and the metrics.
func (parts diagnoser) publish() {
	status, problems := parts.run()
	// Reset the health score at Shutdown, because the global metrics sink outlives the node.
	if status.Health > 0 && parts.life.Closing() {
		parts.report.Meter.Report(meter.HealthScore, 0)
	}
	parts.report.Problems(problems)
}

func (e *diagnosis) add(k *problem.Kind, text string) { e.addAfter(0, k, text) }

// addAfter adds a sign that becomes a problem only when it has lasted for minDuration.
func (e *diagnosis) addAfter(minDuration time.Duration, k *problem.Kind, text string) {
	e.signs = append(e.signs, problem.Sign{Kind: k, Text: text, Patience: minDuration})
}

func (e *diagnosis) membership(c *core.Condition) {
	s := &e.status
	switch {
	case c.Refused:
		e.add(problem.NotMember, strings.TrimPrefix(ErrNotMember.Error(), "memberlist: "))
	case c.NameOwner != nil:
		s.NameTakenBy = c.NameOwner.Address()
		e.add(problem.NameTaken, nameTakenText+s.NameTakenBy)
	case c.Unlisted && !s.Alone:
		e.addAfter(problem.Restart, problem.NotListed, "the members answer its pings, but do not list it")
	}
	s.ZoneMembers, s.ZoneWarning = c.Zoning.Preferred, c.Zoning.Warning
	if c.Zoning.Missing {
		e.addAfter(problem.Restart, problem.NoZone, s.ZoneWarning)
	}
}

// refusalWindow is how long a refused join remains a sign of a problem. A sign must last for
// problem.Restart, which is longer, so a single refusal raises no problem.
const refusalWindow = 30 * time.Second

// seedFacts is what a node knows of its seeds and its joins.
type seedFacts struct {
	absent       report.Absence // the seeds that are not members
	hasList      bool           // the seed list is recent, so each seed should be a member
	isNew        bool           // this node has never had another member
	joinFailed   bool           // this node is alone, and a join of another node has failed
	isRefused    bool           // within refusalWindow, a join connected to a seed but failed
	missesOthers bool           // some node that should be a member is missing
}

// seeds looks for problems with joining, by checking which seeds are not members. A failed member
// that is not a seed is ignored. The addresses of a one-time Join that has succeeded matter only if
// all of them have stopped answering, because the next rollout replaces them.
func (e *diagnosis) seeds(c *core.Condition) {
	s := &e.status
	s.NoSeed = c.NoSeed
	joinErr := e.report.JoinError()
	if s.Alone && joinErr != nil {
		s.JoinError = strings.ReplaceAll(joinErr.Error(), "\n", "; ")
	}

	f := e.readSeeds(c, joinErr)
	inClusterWithoutList := !f.hasList && !s.Alone
	switch {
	case f.missesOthers:
		e.missingMembers(c, f)
	// A load balancer can refuse joins without being listed as absent, if it has once routed a join
	// back to this node.
	case s.Alone && f.isRefused:
		e.addAfter(problem.Restart, problem.JoinFailed, "a seed accepts connections, but joins through it keep failing")
	case inClusterWithoutList && c.NoSeed && c.SeedsCutOff:
		e.addAfter(problem.Restart, problem.NoSeed, noSeedText)
	}
}

// readSeeds collects the seedFacts. joinErr is the error of the last join.
func (e *diagnosis) readSeeds(c *core.Condition, joinErr error) (f seedFacts) {
	for _, at := range c.OnOtherNetworks {
		c.Listed[at] = !e.report.Seeds.Refuses(at)
	}
	f.absent = e.report.Seeds.Absence(c.Listed)
	f.joinFailed = e.status.JoinError != "" && !errors.Is(joinErr, joining.ErrNobodyElse)
	f.hasList = len(c.Listed) > 0 && e.report.Seeds.Current()
	f.isNew = !e.report.HasJoined()
	f.isRefused = time.Since(e.report.Seeds.LastRefusal()) < refusalWindow
	if f.hasList {
		f.missesOthers = f.absent.Text != ""
	} else {
		f.missesOthers = e.status.Alone && (f.joinFailed || !c.OnlySeed)
	}
	return f
}

// missingMembers adds a sign for the first cause that explains why nodes are missing from the
// cluster.
func (e *diagnosis) missingMembers(c *core.Condition, f seedFacts) {
	s := &e.status
	firstJoinFailed := f.isNew && s.JoinError != ""
	mayBeRollout := !c.NoSeed && !f.absent.Split && !f.absent.Overdue
	switch {
	case s.Alone && c.HasLost && e.report.LastFailed.Load():
		e.addAfter(problem.Restart, problem.Isolated, "all other members have failed, or are out of reach")
	case f.hasList && mayBeRollout: // no problem: the absent seeds may be starting or stopping
	case f.isNew && f.joinFailed:
		e.add(problem.JoinFailed, s.JoinError)
	case s.Alone && (f.hasList || firstJoinFailed):
		e.addAfter(problem.Restart, problem.JoinFailed, cmp.Or(f.absent.Text, s.JoinError))
	case f.hasList && c.NoSeed:
		e.addAfter(problem.Restart, problem.NoSeed, noSeedText+": "+f.absent.Text)
	case f.hasList && f.absent.Overdue:
		e.add(problem.SeedMissing, f.absent.Text)
	}
}

// network looks for faults of UDP, and then of TCP. It skips symptoms that another problem
// explains. Refused or unread packets, acks that go to another node with the same name, and a lack
// of sockets all look like network faults.
//
// refused has the members whose encryption version this node rejects.
func (e *diagnosis) network(c *core.Condition, refused []string) {
	missesPackets := len(refused) > 0 || e.status.Blocked != "" || c.NameOwner != nil
	explained := e.status.Alone || missesPackets
	if !explained {
		explained = e.packets(c)
	}
	if explained || e.report.Log.Problems().IsRaised(problem.Socket) {
		e.report.Connections.Forget()
	} else {
		e.streams(c)
	}
}

// A node that gets acks only over TCP is considered unreachable if no inbound TCP connection has
// arrived for unreachedProbes probe intervals.
const unreachedProbes = 12

// packets looks for faults of UDP. It adds a sign only for the first case that matches, because
// each cause also has the symptoms of the later cases. It reports whether the cause would explain
// TCP faults too.
func (e *diagnosis) packets(c *core.Condition) (explainsStreams bool) {
	s := &e.status
	unreached := !c.Isolated && c.OnlyStreams && !e.report.Connections.ReachedWithin(unreachedProbes*c.ProbeInterval)
	// Readiness probes use Status.Unreachable, so it needs more evidence than the problem does:
	// other members must also have suspected this node recently.
	s.Unreachable = unreached && e.report.RecentlySuspected()
	switch {
	case c.Loss.Percent > 0:
		e.add(problem.PacketLoss, "it "+Evidence{Kind: EvidenceLossy, From: human.Name(c.Loss.By), N: c.Loss.Percent}.String()+", so other members list it as failed")
		return true
	case c.Isolated:
		e.addAfter(problem.Glitch, problem.Isolated, "it receives nothing from any member")
		return true
	case unreached:
		e.addAfter(problem.Glitch, problem.Unreachable, unreachableText)
		return true
	case c.OnlyStreams:
		e.addAfter(problem.Glitch, problem.UDPBlocked, "the members answer its pings over TCP, but few or none over UDP")
	// Require a health score above 0 too, because Doubtful stays set for up to a minute after its
	// cause has gone.
	case c.Doubtful && s.Health > 0:
		e.add(problem.Degraded, doubtfulText)
	case s.Health > 0:
		e.addAfter(problem.Restart, problem.Degraded, "its health score stays above 0")
	}
	return c.Unlisted
}

func (e *diagnosis) streams(c *core.Condition) {
	switch blocked, syncs := e.report.Connections.Findings(); {
	case blocked != "":
		e.add(problem.TCPBlocked, blocked)
	case syncs != "":
		e.addAfter(problem.Restart, problem.SyncFailed, syncs)
	case c.Witnessing == swim.WiresNotOpen:
		e.addAfter(problem.Restart, problem.SlowDetection, slowDetectionText+"the TCP connections for that cannot be opened")
	case c.Witnessing == swim.WiresProxied, c.Witnessing == swim.WiresFromElsewhere:
		e.addAfter(problem.Restart, problem.SlowDetection, slowDetectionText+e.status.NoQuickDetection)
	}
}

// security looks for problems with keys and identities, and sets Status.SecurityWarning. refused
// has the members whose encryption version this node rejects.
func (e *diagnosis) security(refused []string) {
	var warnings []string
	warn := func(k *problem.Kind, text string) {
		warnings = append(warnings, text)
		e.add(k, text)
	}
	if e.keys != nil {
		if text := e.keys.Failure(); text != "" {
			warn(problem.Keys, "its keys were not reloaded: "+text)
		}
	}
	if len(refused) > 0 {
		warn(problem.MemberRefused, "it has SealRequired, and refuses what "+human.Name(slices.Min(refused))+" sends")
	}
	if e.identity != nil {
		if e.identity.Expired() {
			// Add only a warning, and no sign: problem.List reports the expiry by itself, with the
			// date.
			warnings = append(warnings, "its certificate has expired")
		}
		name, ok := e.report.RefusedIdentity()
		if ok && !slices.ContainsFunc(e.driver.Running(), func(n *swim.Node) bool { return n.Name == name }) {
			warn(problem.MemberRefused, "it refuses the identity of "+human.Name(name))
		}
	}
	e.status.SecurityWarning = strings.Join(warnings, "; ")
}
