// Package heal decides which lost members and which seeds a node tries to reach, and when. A lost member is one
// that was declared dead. A seed is an address that Join was given, and its residents are the nodes that were found
// there. The core sends the pings and opens the streams.
//
// A node remembers the members that failed, also after they have left the
// table, and pings one of them now and then. So the two halves of a partition find each
// other again, however long it lasted. seeds.go does the same with the addresses
// that Join was given.
//
//	ping b ─► ack ─► read b's table ─┬─ our cluster ────► exchange tables (push/pull)
//	                                 └─ another cluster ► forget the address, and say so
//
// An answer alone proves nothing, because the address of a dead member may belong to a
// member of another cluster by now, even to one with the same name. So this node reads
// the other table before it merges anything: see [Search.Recognize]. answer.go decides how soon it does.
package heal

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

const (
	// maxLost is how many lost members are remembered. When there are more, the oldest goes. But those
	// that have never answered this node go first, because they may be invented.
	maxLost = 256

	// The first attempt comes about healFirst·ProbeInterval after a loss. Each further
	// pause is twice as long, up to HealInterval. The real pause is between half of that
	// and one and a half times that, so that the members do not act together.
	healFirst = 3

	// healTogether is the cluster size beyond which each member makes fewer attempts,
	// because all members look for the same lost ones.
	healTogether = 32

	// restartIntervals is for how many ProbeIntervals after a crash a lone node with the member's
	// name and address may be its new process. It covers the first two attempts.
	restartIntervals = 15

	// stillAloneIntervals is for how many ProbeIntervals after the crash that node may be found
	// alone once more. It covers the third attempt.
	stillAloneIntervals = 3 * restartIntervals
)

// lost is a failed member that this node looks for.
type lost struct {
	node       *swim.Node
	since      time.Time
	cluster    swim.ClusterIDs // this node's when it lost the member, whatever it merges later
	unverified bool            // it has never answered this node
	answered   bool            // since it was lost
	reached    bool            // tables were exchanged, and the member is still not alive here
	crashed    bool            // witnesses have seen its process end
	alone      bool            // soon after that, a node with its name and address was found alone
	dialAt     time.Time       // it has answered, and gets a push/pull at that time: see Answered
}

// Search holds the lost members and the seeds of one node. After each call that takes the time, Next may have changed.
type Search struct {
	p     *swim.Params
	table *table.Table // only read
	rng   *rand.Rand

	lost     []lost    // the oldest first
	left     []leaver  // the oldest first
	arrivals []arrival // the oldest first
	seeds    []seed
	listed   []netip.AddrPort // see ListSeeds
	due      time.Time        // of the next ping to a recent loss, or zero
	olderDue time.Time        // the same for the older losses: see swim.SplitLosses
	interval time.Duration    // the last pause, before the random part; 0 after a loss
	leaving  bool
}

// New returns a search for nothing.
func New(p *swim.Params, members *table.Table, rng *rand.Rand) Search {
	return Search{p: p, table: members, rng: rng}
}

// self returns nil if this node is no member.
func (h *Search) self() *table.Member { return h.table.Peek(h.p.Name) }

func (h *Search) alone() bool { return h.table.Alone(h.self()) }

// Next returns when the next ping to a lost member, push/pull with one, or attempt at a seed is due. It is zero if none is.
func (h *Search) Next() time.Time {
	next := h.nextPing()
	if s := h.nextSeed(); s != nil && (next.IsZero() || s.due.Before(next)) {
		next = s.due
	}
	if l := h.nextAnswered(); l != nil && (next.IsZero() || l.dialAt.Before(next)) {
		next = l.dialAt
	}
	return next
}

func (h *Search) nextPing() time.Time {
	if h.olderIsNext() {
		return h.olderDue
	}
	return h.due
}

func (h *Search) olderIsNext() bool { return !h.olderDue.IsZero() && h.olderDue.Before(h.due) }

func (h *Search) losses() (older, recent []lost) {
	return swim.SplitLosses(h.lost, func(l lost) time.Time { return l.since })
}

// Stop ends the search, because this node leaves. The plans for seeds end with the next PlanSeeds.
func (h *Search) Stop() { h.leaving, h.due = true, time.Time{} }

// Lost begins to look for a member that was declared dead. cluster is that of this node.
func (h *Search) Lost(now time.Time, m *table.Member, cluster swim.ClusterIDs) {
	n := &m.Record().Node
	h.Found(n.Name)
	h.lost = append(h.lost, lost{node: n, since: now, cluster: cluster, unverified: m.RTT.Mean == 0})
	if len(h.lost) > maxLost {
		h.lost = dropOldest(h.lost, func(l lost) bool { return l.unverified })
	}
	h.expedite(now)
}

// dropOldest removes the first entry that is expendable, or else the first one.
func dropOldest[T any](list []T, expendable func(T) bool) []T {
	i := max(0, slices.IndexFunc(list, expendable))
	return slices.Delete(list, i, i+1)
}

// Crashed says whether witnesses have seen the process of a lost member end.
func (h *Search) Crashed(name string, crashed bool) {
	if l := h.named(name); l != nil {
		l.crashed = crashed
	}
}

// Members returns the lost members.
func (h *Search) Members() (nodes []*swim.Node) {
	for _, l := range h.lost {
		nodes = append(nodes, l.node)
	}
	return nodes
}

// Reconnects reports whether this node looks for a lost member of that name.
func (h *Search) Reconnects(name string) bool { return h.named(name) != nil }

// ReconnectsAt reports whether this node looks for a lost member of that name at that address.
func (h *Search) ReconnectsAt(name []byte, at netip.AddrPort) bool {
	return slices.ContainsFunc(h.lost, func(l lost) bool { return l.node.Name == string(name) && l.node.AddrPort() == at })
}

// KnewAt reports whether this node knows, or has lost, a member of that name at that
// address.
func (h *Search) KnewAt(name []byte, at netip.AddrPort) bool {
	if m := h.table.Find(name); m != nil && m.Addr() == at {
		return true
	}
	return h.ReconnectsAt(name, at)
}

// named returns the lost member of that name, or nil.
func (h *Search) named(name string) *lost {
	if i := slices.IndexFunc(h.lost, func(l lost) bool { return l.node.Name == name }); i >= 0 {
		return &h.lost[i]
	}
	return nil
}

// Found ends the search for the lost member of that name. It reports whether there
// was one.
func (h *Search) Found(name string) bool {
	before := len(h.lost)
	h.lost = slices.DeleteFunc(h.lost, func(l lost) bool { return l.node.Name == name })
	return len(h.lost) < before
}

// Forget is Found, and also ends the search for the seed that Join was given as name, and for the member
// of that name at the seeds where it was.
func (h *Search) Forget(name string) bool {
	wasSeed := h.seedOf(name) != nil
	wasSeedNode := h.ForgetSeedNode(name)
	h.dropSeed(name)
	h.forgetLeaver(name)
	wasLost := h.Found(name)
	return wasLost || wasSeed || wasSeedNode
}

// expedite makes the pauses between pings to lost members short again.
func (h *Search) expedite(now time.Time) {
	h.interval = 0
	h.schedule(now)
}

func (h *Search) firstDelay() time.Duration { return max(healFirst*h.p.ProbeInterval, time.Second) }

// longestDelay grows with the number of members, because each of them looks. So a lost member gets about
// as many pings from a large cluster as from a small one.
func (h *Search) longestDelay() time.Duration {
	return h.p.HealInterval * time.Duration(1+h.table.Live()/healTogether)
}

// jitter returns a random time between half of pause and one and a half times pause.
func (h *Search) jitter(delay time.Duration) time.Duration {
	return delay/2 + swim.RandomUpTo(h.rng, delay)
}

// schedule sets the time of the next ping to a lost member.
func (h *Search) schedule(now time.Time) {
	if h.leaving || h.p.HealInterval <= 0 || len(h.lost) == 0 {
		h.due = time.Time{}
	} else {
		h.interval = min(max(2*h.interval, h.firstDelay()), h.longestDelay())
		// A new loss may only bring the next attempt forward. Otherwise members that fail one
		// after the other would put it off for ever.
		due := now.Add(h.jitter(h.interval))
		if h.due.IsZero() || due.Before(h.due) {
			h.due = due
		}
	}
	h.scheduleOlder(now)
}

// scheduleOlder plans a ping to one of the older losses. These always have the longest pause.
func (h *Search) scheduleOlder(now time.Time) {
	if older, _ := h.losses(); len(older) == 0 || h.due.IsZero() {
		h.olderDue = time.Time{}
	} else if h.olderDue.IsZero() {
		h.olderDue = now.Add(h.jitter(h.longestDelay()))
	}
}

// PingIsDue reports whether it is time to call NextLost.
func (h *Search) PingIsDue(now time.Time) bool { return !h.due.IsZero() && !h.nextPing().After(now) }

// NextLost returns the lost member to ping, or nil. The caller must call Pinged afterwards.
func (h *Search) NextLost(now time.Time) *swim.Node {
	h.lost = slices.DeleteFunc(h.lost, func(l lost) bool { return now.Sub(l.since) > h.p.HealFor })
	if len(h.lost) == 0 {
		return nil
	}
	older, recent := h.losses()
	if h.olderIsNext() && len(older) > 0 {
		return swim.PickOlder(h.rng, older).node
	}
	return recent[h.rng.IntN(len(recent))].node
}

// aloneIntervals is for how many ProbeIntervals after a loss InPlaceOfProbe returns that member.
const aloneIntervals = 600

// InPlaceOfProbe returns a lost member for the round of probes of a node that is alone, or nil.
// If several members have fallen silent, this node is probably cut off, and in a small cluster few
// others look for it. After one answer a member has only the usual pauses, because each answer
// costs a push/pull.
func (h *Search) InPlaceOfProbe(now time.Time) *swim.Node {
	if !h.alone() || h.due.IsZero() {
		return nil
	}
	var silent []*swim.Node
	for _, l := range h.lost {
		recent := now.Sub(l.since) <= min(h.p.HealFor, aloneIntervals*h.p.ProbeInterval)
		if recent && !l.crashed && !l.answered {
			silent = append(silent, l.node)
		}
	}
	if len(silent) < 2 {
		return nil
	}
	round := uint64(now.UnixNano() / int64(h.p.ProbeInterval))
	return silent[round%uint64(len(silent))]
}

// Pinged plans the next ping.
func (h *Search) Pinged(now time.Time) {
	if h.olderIsNext() {
		h.olderDue = time.Time{}
		h.scheduleOlder(now)
		return
	}
	h.due = time.Time{}
	h.schedule(now)
}

// Unreached reports whether this node looks for that member, and has not exchanged tables with it yet.
func (h *Search) Unreached(name string) bool {
	l := h.named(name)
	return l != nil && !l.reached
}

// Reached follows a push/pull with a lost member. There may be more members to find, so the pauses become
// short again. But a delegate may refuse this member each time. Then the pauses go on growing.
func (h *Search) Reached(now time.Time, name string) (expedited bool) {
	l := h.named(name)
	expedited = l == nil || !l.reached
	if expedited {
		h.expedite(now)
	}
	if l != nil {
		l.reached = true
	}
	return expedited
}

// Check adds the invariants of the search that do not hold.
func (h *Search) Check(broken *swim.Violations) {
	if len(h.lost) > maxLost || len(h.seeds) > maxSeeds {
		broken.Add("%d lost members, %d seeds", len(h.lost), len(h.seeds))
	}
	for _, l := range h.lost {
		if m := h.table.Peek(l.node.Name); m != nil && !m.Gone() && m.Addr() == l.node.AddrPort() {
			broken.Add("still looks for %q, which is here", l.node.Name)
		}
	}
}
