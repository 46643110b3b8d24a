package heal

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// Seeds are the addresses that the program gave to Join. This node tries them again, so
// that nodes that start with the same seeds end in one cluster, whatever the order in
// which they start and restart, and whatever DNS says at first.
//
//	this node is alone, or has had other members for joinTime at most   Join continues
//	a member that was at the seed is gone, or none ever was there       the seed is a hint
//
// "Join continues" means that this node merges the table that it finds, because the
// program has asked for that. With a hint this node looks at the other table first, because by now the
// address may belong to another cluster. It merges the table if the node there has the name that was there
// before, or if the table is that of its own cluster: see Recognize.
//
// An IP address that has answered once is never more than a hint. A host name is looked up each time, so it
// stands for the right nodes. So does the address of a balancer.
const (
	// joinTime is how long Join continues in a node that has found other members. Nodes
	// that start together may first find each other in pairs, and the pairs have to find each
	// other too. Nodes of one deployment may start minutes apart: ten minutes is the time
	// after which Kubernetes calls a deployment failed.
	joinTime = 10 * time.Minute

	// maxSeeds is how many seeds are remembered. A new one replaces the oldest, if possible one whose members are gone
	// and have not stayed unusually long.
	maxSeeds = 256

	// maxSeedNodes is how many members are remembered for one host name.
	maxSeedNodes = 32

	// A seed at which no node answers is tried seedSpeedup times in a HealInterval. With the defaults the
	// longest pause is 15 s, and an attempt takes up to 10 s. So a seed is found within 30 s of its start.
	seedSpeedup = 3

	// seedsTogether is how many seeds are tried at a time. With more seeds to try, the pauses grow.
	seedsTogether = 8

	// When a resident goes, seedCallers members try its seed after the first pause. The others follow at the rate
	// that the whole cluster has with the longest pauses: three attempts a second by default.
	seedCallers = 8

	// After joinTime, the pause of the seed that was lost last is the time since then divided by seedFade.
	seedFade = 60
)

type seed struct {
	swim.Seed
	nodes   []seedNode
	unnamed netip.AddrPort // see SeedReachedUnnamed
	active  time.Time      // joinTime begins here: when Join ended, or this node was alone last
	since   time.Time      // HealFor begins here: when Join ended, or a resident went. Zero: the search has ended

	given  time.Time     // to Join, for the first time
	served time.Duration // from then until a resident last went: long for a fixed server, short for a pod

	fullSize int // with that many members, the resident that went last has been replaced

	due       time.Time     // of the next attempt; zero if none is planned
	delay     time.Duration // before that attempt, without the random part
	forgot    string        // a resident that is alive here and does not know this node: see Forgotten
	dialing   bool
	postponed bool // the last attempt has ended with PostponeSeed
	justLost  bool // a resident has gone since the last attempt, so all members want to try
	occupied  bool // the last attempt has found a member
	mayRun    bool // the last attempt since a resident went has failed, and not at a closed port
	nonMember bool // a non-member has been reported since a resident went
}

// seedNode is the node that was last found at one address of a seed. It may be this node. It
// advertises another address if the seed is a balancer, or is translated.
type seedNode struct {
	at         netip.AddrPort
	name       string
	advertised bool // at was its own address then
}

// RememberSeeds takes the addresses that a call of Join was given.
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

// SeedReached says that the node of that name has answered at an address of the seed arg.
func (h *Search) SeedReached(arg string, at netip.AddrPort, name string) {
	if s := h.seedOf(arg); s != nil {
		h.setSeedNode(s, at, name)
	}
}

// SeedIsMember says that an address of the seed arg is that of the member with that name. The member replaces
// a resident only if it has answered this node, because anybody can invent a member there.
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

// SeedRefused ends the search at a seed, because a MergeDelegate has refused the join.
func (h *Search) SeedRefused(arg string) {
	if s := h.seedOf(arg); s != nil {
		s.since = time.Time{}
	}
}

// setSeedNode makes a node the resident at an address of s. If there is no room, it takes the place of the oldest that is gone.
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

// dropPlan cancels the next attempt at s. If PlanSeeds plans another, it takes the first pause.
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

// seedAnswered notes that a node has answered at the address of a seed. If no member has this
// address, it is probably that of a balancer. Another member may answer there next time, so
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

// ForgetSeedNode ends the search for a member that is gone at the seeds where it was, and reports whether there were any.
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

// howToTry says whether a seed is worth an attempt now. peek says that it is only a hint.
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

// PlanSeeds gives each seed that is worth an attempt a time for it. As with lost members, the pauses double, and
// the longest one grows with the cluster, whose members usually have the same seeds.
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

	gap := h.p.HealInterval / seedSpeedup / healTogether // between the attempts of two members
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

// longestSeedDelay grows with the number of seeds to try that are not older than s. After joinTime it also grows with
// the age of s, until all seeds together get about one attempt in longestDelay. A single seed does not fade.
// But s keeps a share of the attempts in proportion to how long it has served.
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

// dueSeed returns the most recent of the seeds that can be tried now, or nil.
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

// nextSeed returns the seed whose attempt is due first. It returns nil if there is none, or if seedsTogether
// attempts are in progress.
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

// TrySeeds returns the attempts that are due. Each must end with SeedTried.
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

// SeedTried handles the end of an attempt. ok says that another node has answered, or that
// the seed stands for members only. Such a member may be invented, so it must have answered too.
func (h *Search) SeedTried(now time.Time, arg string, ok bool) {
	if s := h.seedOf(arg); s != nil {
		s.dialing = false
		s.postponed = !ok && !s.due.IsZero() // only PostponeSeed plans during an attempt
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

// MemberGone begins the search at the seeds where m was. m counts as the resident of its address if it has
// ever answered this node. If m was the last other member, this node tries all seeds soon.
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
			s.fullSize = 0 // the loss of m does not undo the replacement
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

// expediteSeed makes the pauses of s short again. It leaves a first pause alone, or frequent calls would put the attempt off.
func (h *Search) expediteSeed(s *seed) {
	if s.justLost && s.forgot != "" { // now this node has a reason of its own
		s.dropPlan()
		s.justLost = false
	}
	if s.delay > h.firstDelay() {
		s.dropPlan()
		s.occupied = false
	}
}
