// Package linkmap puts the probe logs of all members together: it tells the latency and the loss
// between any two of them, and names what is broken.
//
// A [Map] has no goroutine, lock, clock or socket. Package [github.com/swimguard/memberlist/status]
// runs one, and most programs need only that. To run one yourself:
//
//	SetMembers ► SetChanges                      whenever they change
//	Requests ► Request.Send ► Handle             ten times a second
//	Judge                                        every few seconds
//
// Then read [Map.Matrix], [Map.Series] and [Map.Findings].
package linkmap

// The files of this package, in the order in which data passes through them:
//
//	map.go, collect.go   the members' probes, and how they are fetched
//	cell.go, matrix.go   percentiles and loss; by pair and by time
//	outage.go            the times in which a link was not probed
//	finding.go, alert.go what is broken, in words; alerts
//	down.go, blame.go    failed members; the likeliest cause of lost pings
//	direction.go         whether pings or acks are lost
//	usual.go             the usual range of each link
//	slow.go, run.go      slow links; slow links that have few probes
//	host.go              slow hosts
//	distant.go           whether links and hosts are slow, or their members only distant
//	reach.go             how far back the probes go
//	peer.go              what a node's own probes say about one member
//	thresholds.go        the constants of all these rules

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/rate"
)

// Options are the settings of a Map.
type Options struct {
	Self     string        // the name of the member that collects
	Interval time.Duration // the cluster's ProbeInterval; 0 means 1 s
	Rate     int           // bytes a second that collecting may take; 0 means 256,000
}

// Member is a member on the map.
type Member struct {
	Name string

	// Group is a path from the largest place to the smallest, such as "zone-a/rack-2". While there
	// are more than 128 groups, the map drops the last part of the paths.
	Group string

	State memberlist.NodeStateType
	Since time.Time // when it joined, returned, failed or left

	// Crashed says of a dead member that its host still answered, and refused connections to its
	// port.
	Crashed bool
}

// Map holds the probes of up to 24 hours. It thins out those that are older than ten minutes, so
// that they take about 24 MB in any cluster. The newer ones take about 20 KB a member. A Map is not
// safe for concurrent use.
type Map struct {
	o       Options
	epoch   time.Time
	sources []*source // sorted by group, then by name
	byName  map[string]*source
	byHash  map[uint32]*source // nil if two names have the same hash
	depth   int                // the number of parts in the longest group path

	budget      rate.Limiter // keeps the requests within Options.Rate
	lastChecked int          // index in sources of the member that Requests checked last
	roster      []uint32     // sorted name hashes of the alive and suspect members

	prunedGone time.Time

	usual    usualRanges
	findings []Finding
	alerts   map[string]*alert // by Finding.ID
}

// source is a member, and the part of its probe log that the map has fetched.
type source struct {
	Member
	index  int // in Map.sources
	hash   uint32
	health int
	slow   bool // reported as a slow host, so link statistics ignore its probes
	fetch

	changes []Change // the member's states, oldest first

	sent     []probe // the member's own probes, oldest first
	received []probe // pings to it, oldest first; complete from logFrom to logUntil
	thinned  tick    // prune has thinned out the sent probes up to this time
	skipped  int     // probes that thinning has dropped since it last kept one

	largestRoster int // the largest cluster size while this member was running

	logFrom, logUntil tick

	row       []byte // the last round trip (as a code) to each member of rowRoster, or nil
	rowRoster []uint32
}

// probe is a probelog.Entry whose age has been converted to a tick of this map.
type probe struct {
	at     tick
	peer   uint32
	value  uint8
	result probelog.Result
	lostOn leg
	absent bool // set only in copies: it got no answer, and its prober or target was not running
}

// tick is a time, counted in probelog.Ticks since the map was made. It overflows after six years.
type tick int32

// New returns a map without members.
func New(now time.Time, o Options) *Map {
	o.Interval = cmp.Or(max(0, o.Interval), time.Second)
	o.Rate = cmp.Or(max(0, o.Rate), defaultRate)
	return &Map{o: o, epoch: now, alerts: map[string]*alert{}, usual: usualRanges{slow: map[link]*slowLink{}}}
}

func ticks(d time.Duration) tick { return tick(min(max(d/probelog.Tick, -1<<30), 1<<31-2)) }

func (m *Map) tick(t time.Time) tick { return ticks(t.Sub(m.epoch)) }

func (m *Map) time(t tick) time.Time { return m.epoch.Add(time.Duration(t) * probelog.Tick) }

// round returns the time that a member needs to probe all others once.
func (m *Map) round() time.Duration { return time.Duration(len(m.roster)) * m.o.Interval }

// SetMembers replaces the members. Include those that have failed, because they are evidence. The
// map forgets the probes of members that are missing.
func (m *Map) SetMembers(members []Member) {
	known := m.byName
	m.byName = make(map[string]*source, len(members))
	m.byHash = make(map[uint32]*source, len(members))
	m.roster = nil
	var groups map[string]string
	m.depth, groups = groupsOf(members)
	for _, member := range members {
		s := known[member.Name]
		if s == nil {
			s = &source{hash: probelog.Hash(member.Name)}
		}
		if s.gone() {
			s.failures, s.next = 0, time.Time{} // fetch its log at once if it returns
		}
		s.Member = member
		s.changes = []Change{{member.State, member.Since}}
		s.Group = cmp.Or(groups[cut(s.Group, m.depth)], "left")
		m.byName[s.Name] = s
	}
	m.sources = slices.SortedFunc(maps.Values(m.byName), func(a, b *source) int {
		// Shorter names come first, so that web-9 sorts before web-10.
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(len(a.Name), len(b.Name)), cmp.Compare(a.Name, b.Name))
	})
	for i, s := range m.sources {
		s.index = i
		if _, taken := m.byHash[s.hash]; taken {
			m.byHash[s.hash] = nil
		} else {
			m.byHash[s.hash] = s
		}
		if !s.gone() {
			m.roster = append(m.roster, s.hash)
		}
	}
	slices.Sort(m.roster)
	for _, s := range m.sources {
		if !s.gone() {
			s.largestRoster = max(s.largestRoster, len(m.roster))
		}
	}
}

func (s *source) gone() bool {
	return s.State == memberlist.StateDead || s.State == memberlist.StateLeft
}

// groupsOf shortens the members' group paths until there are at most maxGroups groups. It returns
// how many parts of a path remain, and the group name for each shortened path. Depth 0 puts all
// members into one group. Members that have left are ignored.
func groupsOf(members []Member) (depth int, groups map[string]string) {
	paths := map[string]bool{}
	for _, member := range members {
		if member.State != memberlist.StateLeft {
			paths[member.Group] = true
			depth = min(max(depth, 1+strings.Count(member.Group, "/")), maxDepth)
		}
	}
	for ; ; depth-- {
		groups = map[string]string{}
		for path := range paths {
			groups[cut(path, depth)] = cut(path, depth)
		}
		if len(groups) <= maxGroups {
			break
		}
	}
	for path := range groups {
		for parts := 1; parts < depth; parts++ {
			if zone := cut(path, parts); zone != path && groups[zone] != "" {
				groups[zone] = zone + "/-" // keep members without a rack apart from the whole zone
			}
		}
	}
	return depth, groups
}

// cut shortens a group path to the given number of parts. It returns "all" if nothing remains.
func cut(path string, parts int) string {
	if path == "" || parts == 0 {
		return "all"
	}
	for i := range len(path) {
		if path[i] != '/' {
			continue
		}
		parts--
		if parts == 0 {
			return path[:i]
		}
	}
	return path
}

// within reports whether group is place or lies inside it, as "zone-a/rack-2" lies in "zone-a".
func within(group, place string) bool {
	rest, ok := strings.CutPrefix(group, place)
	return ok && (rest == "" || rest[0] == '/')
}

// firstAfter returns the index of the first probe that is later than t.
func firstAfter(probes []probe, t tick) int {
	return sort.Search(len(probes), func(i int) bool { return probes[i].at > t })
}

// between returns the probes in the time range (from, until].
func between(probes []probe, from, until tick) []probe {
	probes = probes[firstAfter(probes, from):]
	return probes[:firstAfter(probes, until)]
}

// each calls f for every probe in the time range (from, until] whose target is on the map.
func (m *Map) each(from, until tick, f func(prober, target *source, p *probe)) {
	for _, s := range m.sources {
		probes := between(s.sent, from, until)
		for i := range probes {
			if target := m.byHash[probes[i].peer]; target != nil {
				f(s, target, &probes[i])
			}
		}
	}
}

// prune thins and drops the old probes of s.
func (m *Map) prune(now time.Time, s *source) {
	whole := keptWhole
	if len(m.roster) <= MaxPlaces {
		whole = max(whole, m.round()) // keep a probe of every pair for the matrix
	}
	share := m.thinShare(s)
	keepOneIn := 1 + int(keptThin/m.o.Interval)/max(1, share)
	if until := m.tick(now.Add(-whole)); until > s.thinned {
		kept := firstAfter(s.sent, s.thinned)
		end := firstAfter(s.sent, until)
		for _, p := range s.sent[kept:end] {
			s.skipped++
			if s.skipped >= keepOneIn {
				s.sent[kept], s.skipped = p, 0
				kept++
			}
		}
		s.sent = slices.Delete(s.sent, kept, end)
		s.thinned = until
	}

	// Drop the probes that are too old, and the oldest ones if there are too many.
	most := 4 * int(1+whole/m.o.Interval) // only a forged log has more
	s.sent = s.sent[max(firstAfter(s.sent, m.tick(now.Add(-keptThin))), len(s.sent)-most-2*share):]
	s.logFrom = max(s.logFrom, m.tick(now.Add(-keptWhole)))
	s.received = s.received[max(firstAfter(s.received, s.logFrom), len(s.received)-most):]
}

// thinShare returns how many thinned probes s may keep for one day. thinProbes is divided by the
// number of members that run at the same time, so a member and its replacement together use one
// share.
func (m *Map) thinShare(s *source) int {
	running := max(1, len(m.roster))
	if s.gone() {
		// The cluster may have shrunk since s made its probes.
		running = max(running, s.largestRoster)
	}
	return thinProbes / running
}

// pruneGone prunes the logs of dead and left members, once a minute. The log of a running member is
// pruned whenever the member answers a request.
func (m *Map) pruneGone(now time.Time) {
	if now.Sub(m.prunedGone) < time.Minute {
		return
	}
	m.prunedGone = now
	for _, s := range m.sources {
		if !s.gone() || now.Sub(s.Since) <= keptWhole {
			continue
		}
		before := len(s.sent)
		m.prune(now, s)
		if len(s.sent) < before {
			s.sent = append([]probe(nil), s.sent...) // frees the larger array
		}
		s.received = nil
		s.row = nil
		s.rowRoster = nil
	}
}

// Health returns a member's health score, as of its last answer. ok is false if the map has none.
func (m *Map) Health(name string) (score int, ok bool) {
	if s := m.byName[name]; s != nil && !s.gone() && s.answered() {
		return s.health, true
	}
	return 0, false
}
