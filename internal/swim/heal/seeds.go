package heal

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// Seeds are the addresses that the program gave to Join. This node keeps retrying them, so that
// nodes with the same seeds end up in one cluster, whatever the order in which they start and
// restart, and whatever DNS says at first. There are two kinds of retry:
//
//	this node is alone, or has had other members for joinTime at most   Join continues
//	a member that was at the seed is gone, or none ever was there       the seed is a hint
//
// If Join continues, this node merges any member list that it finds, because the program has asked
// for that. If the seed is a hint, Recognize checks the list first, because the address may belong
// to another cluster by now. The list is merged if the node there has the name that was there
// before, or belongs to this node's cluster.
//
// An IP address that has answered once is never more than a hint. A host name is looked up each
// time, so it keeps leading to the right nodes. So does the address of a load balancer.
const (
	// joinTime is how long after Join a node keeps joining its seeds, although it has found other
	// members. Nodes that start together may first form pairs, which have to find each other too.
	// They may start minutes apart: Kubernetes waits ten minutes before it calls a deployment
	// failed.
	joinTime = 10 * time.Minute

	// maxSeeds is how many seeds are remembered. Beyond that, the oldest short-lived seed without
	// members is dropped, or else the oldest of all. Short-lived means that it was in use for at
	// most twice the average time.
	maxSeeds = 256

	// maxSeedNodes is how many nodes are remembered for one host name.
	maxSeedNodes = 32

	// A seed at which no node answers is tried seedSpeedup times per HealInterval. With the
	// defaults the longest delay is 15 s, and an attempt takes up to 10 s. So a seed is found
	// within 30 s of its start.
	seedSpeedup = 3

	// seedsTogether is how many seeds are tried at a time. With more seeds to try, the delays grow.
	seedsTogether = 8

	// When the member at a seed address fails, not all nodes retry that seed at once. About
	// seedCallers do after firstDelay. The others follow one by one, three a second by default.
	seedCallers = 8

	// A seed that has been unreachable for over joinTime is retried ever less often. For the seed
	// that failed last, the delay is the time since its failure divided by seedFade.
	seedFade = 60
)

type seed struct {
	swim.Seed
	nodes   []seedNode
	unnamed netip.AddrPort // where an unidentified member last answered, or invalid
	active  time.Time      // start of joinTime: when Join ended, or this node was last alone
	// since is when the retries began: when Join ended, or a member at this seed failed or left.
	// They last for HealFor. It is zero if this node has given the seed up.
	since time.Time

	given time.Time // when the seed was first given to Join
	// served is how long the seed was in use: from when Join first got it until a member there last
	// failed or left. It is long for a server, and short for a pod.
	served time.Duration

	fullSize int // the cluster size at which the seed's failed member counts as replaced

	due       time.Time     // when the next attempt is due; zero if none is planned
	delay     time.Duration // the delay before that attempt, without jitter
	forgot    string        // a member at this seed that does not know this node
	dialing   bool
	postponed bool // PostponeSeed has ended the last attempt
	justLost  bool // a member here has gone since the last attempt, so all nodes will retry
	occupied  bool // the last attempt has found a member
	mayRun    bool // a node may run there: the last attempt failed, but not at a closed port
	nonMember bool // another cluster was found at this seed, and has been logged
}

// seedNode is the node that was last found at one address of a seed. It may be this node. If the
// seed is a load balancer or is behind a NAT, the node advertises another address.
type seedNode struct {
	at         netip.AddrPort
	name       string
	advertised bool // at was the node's advertised address when it was found
}

// RememberSeeds stores the addresses that a call of Join was given, and plans their retries.
func (h *Search) RememberSeeds(now time.Time, seeds []swim.Seed) {
	for _, s := range seeds {
		h.forgetUnnamed(s.Arg, s.Addr)
		next := seed{given: now}
		if old := h.seedOf(s.Arg); old != nil {
			next = *old
			if old.occupied || old.fades(now) {
				next.dropPlan()
			}
			h.dropSeed(s.Arg)
		}
		if len(h.seeds) == maxSeeds {
			h.dropOldestSeed()
		}
		next.Seed = swim.Seed{Arg: s.Arg, Addr: s.Addr}
		next.active = now
		next.since = now
		next.occupied = s.Answered
		if s.Answered {
			h.seedAnswered(&next)
		}
		h.seeds = append(h.seeds, next)
	}
	h.PlanSeeds(now)
}

func (h *Search) dropOldestSeed() {
	var mean time.Duration
	for i := range h.seeds {
		mean += h.seeds[i].served / maxSeeds
	}
	h.seeds = dropOldest(h.seeds, func(s seed) bool { return s.served <= 2*mean && h.isDeserted(s) })
}

// SeedReached records that the node of that name has answered at an address of the seed arg.
func (h *Search) SeedReached(arg string, at netip.AddrPort, name string) {
	if s := h.seedOf(arg); s != nil {
		h.setSeedNode(s, at, name)
	}
}

// SeedIsMember records that the member with that name has the address at, which belongs to the seed
// arg. If another node is recorded there, it is replaced only by a member that has answered this
// node, because anybody can forge a member with that address.
func (h *Search) SeedIsMember(arg string, at netip.AddrPort, name string) {
	s := h.seedOf(arg)
	m := h.table.Named(name)
	if s == nil || m == nil {
		return
	}
	hasAnswered := m.RTT.Mean > 0
	if hasAnswered || s.nodeAt(at) == nil {
		h.setSeedNode(s, at, name)
	}
}

// SeedRefused stops the retries of a seed, because a MergeDelegate has refused the join.
func (h *Search) SeedRefused(arg string) {
	if s := h.seedOf(arg); s != nil {
		s.since = time.Time{}
	}
}

// setSeedNode records name as the node at an address of s. If s has maxSeedNodes already, the new
// node replaces the oldest one that is gone, if there is one.
func (h *Search) setSeedNode(s *seed, at netip.AddrPort, name string) {
	m := h.table.Named(name)
	r := seedNode{at: at, name: name, advertised: m != nil && m.Addr() == at}
	s.nodes = slices.DeleteFunc(s.nodes, func(old seedNode) bool { return old.at == r.at })
	if len(s.nodes) < maxSeedNodes {
		s.nodes = append(s.nodes, r)
	} else if slices.ContainsFunc(s.nodes, h.isAway) {
		s.nodes = append(dropOldest(s.nodes, h.isAway), r)
	}
}

func (h *Search) isDeserted(s seed) bool {
	return !slices.ContainsFunc(s.nodes, func(r seedNode) bool { return !h.isAway(r) })
}

// dropPlan cancels the next attempt at s, and resets its backoff.
func (s *seed) dropPlan() { s.due, s.delay = time.Time{}, 0 }

// isPlanned reports whether s waits for an attempt.
func (s *seed) isPlanned() bool { return !s.dialing && !s.due.IsZero() }

func (s *seed) fades(now time.Time) bool { return now.Sub(s.since) > joinTime }

func (s *seed) olderThan(other *seed) bool { return other.since.Sub(s.since) >= swim.LostTogether }

func (s *seed) nodeAt(at netip.AddrPort) *seedNode {
	if i := slices.IndexFunc(s.nodes, func(r seedNode) bool { return r.at == at }); i >= 0 {
		return &s.nodes[i]
	}
	return nil
}

func (s *seed) had(name string) bool {
	return slices.ContainsFunc(s.nodes, func(r seedNode) bool { return r.name == name })
}

func (h *Search) isAway(r seedNode) bool {
	m := h.table.Named(r.name)
	return m == nil || m.Gone()
}

// seedAnswered records that a node has answered at the address of a seed. If no member has this
// address, it is probably that of a load balancer. Another member may answer there next time, so
// the seed is treated like a host name.
func (h *Search) seedAnswered(s *seed) {
	if h.alone() {
		return // this node has reached itself
	}
	s.Answered = true
	if !slices.ContainsFunc(h.table.All(), func(m *table.Member) bool { return m.Addr() == s.Addr }) {
		s.Addr = netip.AddrPort{}
	}
}

func (h *Search) seedOf(arg string) *seed {
	if i := slices.IndexFunc(h.seeds, func(s seed) bool { return s.Arg == arg }); i >= 0 {
		return &h.seeds[i]
	}
	return nil
}

func (h *Search) dropSeed(arg string) {
	h.seeds = slices.DeleteFunc(h.seeds, func(s seed) bool { return s.Arg == arg })
}

// ForgetSeedNode removes a member that is gone from the seeds at which it was found, so that they
// are not retried for it. It reports whether there were any.
func (h *Search) ForgetSeedNode(name string) (found bool) {
	if !h.isAway(seedNode{name: name}) {
		return false
	}
	for i := range h.seeds {
		if s := &h.seeds[i]; s.Answered && s.had(name) {
			found = true
			s.nodes = slices.DeleteFunc(s.nodes, func(r seedNode) bool { return r.name == name })
			if s.Addr.IsValid() {
				s.since = time.Time{}
			}
		}
	}
	return found
}

// howToTry reports whether to connect to a seed now. peek means that the address may belong to
// another cluster by now, so the member list there must be checked before it is merged.
func (h *Search) howToTry(now time.Time, s *seed) (try, peek bool) {
	searchIsOff := h.leaving || h.p.HealInterval <= 0
	searchHasEnded := s.since.IsZero() || now.Sub(s.since) > h.p.HealFor
	if searchIsOff || searchHasEnded {
		return false, false
	}
	self := h.self()
	if self != nil && s.Addr == self.Addr() {
		return false, false
	}
	alone := h.table.Alone(self)
	joinContinues := alone || now.Sub(s.active) < joinTime
	onlyAHint := s.Answered && s.Addr.IsValid() // an IP address that has answered
	if joinContinues && !onlyAHint {
		return true, false
	}
	return alone || h.mayLeadToMissing(s), true
}

// mayLeadToMissing reports whether a node that is missing from the cluster may be at s.
func (h *Search) mayLeadToMissing(s *seed) bool {
	return !s.Answered || s.forgot != "" || slices.ContainsFunc(s.nodes, h.isAway)
}

// PlanSeeds schedules the next connection to each seed that needs one. The delays double with each
// attempt. Their upper limit grows with the cluster size, because all members usually retry the
// same seeds.
func (h *Search) PlanSeeds(now time.Time) {
	var worth []*seed
	for i := range h.seeds {
		s := &h.seeds[i]
		if try, _ := h.howToTry(now, s); try {
			worth = append(worth, s)
		} else {
			s.dropPlan()
		}
	}

	gap := h.p.HealInterval / seedSpeedup / healTogether // mean gap between members' attempts
	longestSpread := time.Duration(max(0, h.table.Live()-seedCallers)) * gap
	for _, s := range worth {
		if s.justLost && s.due.Sub(now) > 2*s.delay+longestSpread { // the cluster has shrunk
			s.dropPlan()
		}
		if s.dialing || !s.due.IsZero() {
			continue
		}
		s.delay = min(max(2*s.delay, h.firstDelay()), h.longestSeedDelay(now, s, worth))
		s.due = now.Add(h.jitter(s.delay))
		if s.justLost {
			s.due = s.due.Add(swim.Spread(h.rng, h.table.Live(), seedCallers, gap))
		}
	}
}

// longestSeedDelay returns the longest wait between two attempts at the seed s. worth is all seeds
// that are being retried.
//
// Seeds that failed recently are preferred, so the wait grows with the number of seeds that are not
// older than s. After joinTime it also grows with the age of s, until all seeds together get about
// one attempt per longestDelay. But a long-lived server is preferred too: s keeps a share of the
// attempts in proportion to s.served.
func (h *Search) longestSeedDelay(now time.Time, s *seed, worth []*seed) time.Duration {
	rank, served := 0, 0.0
	for _, other := range worth {
		served += other.served.Seconds()
		if !other.olderThan(s) {
			rank++
		}
	}
	delay := h.longestDelay() * time.Duration(1+(rank-1)/seedsTogether)
	if !s.occupied {
		delay /= seedSpeedup
	}
	if !s.fades(now) {
		return delay
	}
	faded := now.Sub(s.since) / seedFade * time.Duration(rank)
	delay = max(delay, min(faded, h.longestDelay()*time.Duration(len(worth)-1)))
	if s.served > 0 {
		byShare := float64(h.longestDelay()) * served / s.served.Seconds()
		delay = time.Duration(min(float64(delay), byShare))
	}
	return delay
}

// dueSeed returns the most recently lost of the seeds whose attempt is due, or nil.
func (h *Search) dueSeed(now time.Time) *seed {
	next := h.nextSeed()
	if next == nil || next.due.After(now) {
		return nil
	}
	for i := range h.seeds {
		if s := &h.seeds[i]; s.isPlanned() && !s.due.After(now) && next.olderThan(s) {
			next = s
		}
	}
	return next
}

// nextSeed returns the seed whose attempt is due first. It returns nil if there is none, or if
// seedsTogether attempts are in progress.
func (h *Search) nextSeed() (next *seed) {
	dialing := 0
	for i := range h.seeds {
		if s := &h.seeds[i]; s.dialing {
			dialing++
		} else if !s.due.IsZero() && (next == nil || s.due.Before(next.due)) {
			next = s
		}
	}
	if dialing >= seedsTogether {
		return nil
	}
	return next
}

// TrySeeds returns the connections to seeds that are due. Call SeedTried when each has ended.
func (h *Search) TrySeeds(now time.Time) (dials []swim.Dial) {
	for s := h.dueSeed(now); s != nil; s = h.dueSeed(now) {
		s.due, s.justLost = time.Time{}, false
		if h.alone() {
			s.active = now
		}
		if try, peek := h.howToTry(now, s); try {
			s.dialing = true
			dials = append(dials, swim.Dial{Kind: swim.DialSeed, To: swim.Endpoint{Host: s.Arg, Name: s.forgot}, Peek: peek})
		}
	}
	h.PlanSeeds(now)
	return dials
}

// SeedTried handles the end of an attempt to reach a seed. ok means that another node has answered,
// or that all addresses of the seed belong to members. Such a member may be forged, so the seed is
// marked as answered only if the member has answered this node.
func (h *Search) SeedTried(now time.Time, arg string, ok bool) {
	if s := h.seedOf(arg); s != nil {
		s.dialing = false
		s.postponed = !ok && !s.due.IsZero() // only PostponeSeed sets due during an attempt
		if s.postponed {
			return
		}
		s.occupied, s.forgot = ok, ""
		if !ok {
			s.unnamed = netip.AddrPort{}
		}
		silent := func(m *table.Member) bool { return m.RTT.Mean == 0 && m.Addr() == s.Addr }
		if ok && !slices.ContainsFunc(h.table.All(), silent) {
			h.seedAnswered(s)
		}
	}
	h.PlanSeeds(now)
}

// MemberGone starts the retries of the seeds at which m was found. If m has ever answered this
// node, that includes the seeds with its address. If m was the last other member, this node tries
// all seeds soon.
func (h *Search) MemberGone(now time.Time, m *table.Member) {
	h.RecordLeaver(now, m)
	at := m.Addr()
	alone := h.alone()
	for i := range h.seeds {
		s := &h.seeds[i]
		if m.RTT.Mean > 0 && (s.Addr == at || s.nodeAt(at) != nil) {
			s.Answered = true
			h.setSeedNode(s, at, m.Name())
		}
		went := s.had(m.Name())
		if went {
			s.served = now.Sub(s.given)
			s.mayRun = false
			s.justLost = true
			s.fullSize = h.established(now) + 1
		} else if h.table.Live()+1 >= s.fullSize {
			s.fullSize = 0 // the lost seed node was replaced, and the loss of m does not undo that
		}
		mayLeadToOthers := alone && !s.Addr.IsValid() // a host name or a balancer
		if s.Answered && (went || mayLeadToOthers) {
			s.since, s.nonMember = now, false
		}
		if went || alone {
			h.expediteSeed(s)
		}
	}
	h.PlanSeeds(now)
}

// expediteSeed resets the backoff of s, so that it is retried soon. An attempt that already has the
// shortest delay is kept, because frequent calls would otherwise postpone it again and again.
func (h *Search) expediteSeed(s *seed) {
	// The seed has forgotten this node, so do not wait for the attempts of other members.
	if s.justLost && s.forgot != "" {
		s.dropPlan()
		s.justLost = false
	}
	if s.delay > h.firstDelay() {
		s.dropPlan()
		s.occupied = false
	}
}
