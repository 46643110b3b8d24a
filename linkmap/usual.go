package linkmap

import (
	"cmp"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/probelog"
)

// Range is where the median round trip usually lies.
type Range struct {
	Low  time.Duration `json:"low_ns"`
	High time.Duration `json:"high_ns"`
}

func (r Range) String() string { return human.Duration(r.Low) + " to " + human.Duration(r.High) }

// rangeOf returns the range that the medians span, without the highest one and slightly widened. It
// ignores zeros, and returns the zero Range if too few medians remain.
func rangeOf(medians []time.Duration) Range {
	medians = slices.DeleteFunc(medians, func(d time.Duration) bool { return d == 0 })
	if len(medians) < fewestMedians {
		return Range{}
	}
	slices.Sort(medians)
	lowest := medians[0]
	highest := medians[len(medians)-2]
	// A quarter on each side allows for ordinary variation. The lower end keeps half of the lowest
	// median, because rangeMargin could take a very short round trip below zero.
	return Range{
		Low:  max(lowest*3/4-rangeMargin, lowest/2),
		High: highest*5/4 + rangeMargin,
	}
}

// far returns the limit above which a round trip is clearly too slow. A link whose median is above
// it is reported without waiting for slowAfter.
func (r Range) far() time.Duration { return farAbove(r.High) }

func farAbove(rtt time.Duration) time.Duration { return farFactor*rtt + farMargin }

// usualRanges holds the usual range of each link, and tracks the links that are above their range.
type usualRanges struct {
	ranges   map[link]Range // replaced, never modified
	learned  time.Time
	slot     time.Duration // the time that each median covers
	outdated bool          // older probes were fetched after ranges was computed
	slow     map[link]*slowLink
	episodes int
	ended    []slowPeriod // the last keptEnded slowdowns that are over
}

// linkSlot has the round trips of one link in one time slot of the history.
type linkSlot struct {
	from     tick
	codes    []uint8 // the round trips as probelog codes, sorted
	p50, p75 time.Duration
}

// learnUsual computes the usual range of each link (a pair of groups), which is where its median
// round trip has been in the last day. It cuts the history into time slots, and takes the range of
// their medians.
//
// A slowdown must not become usual until it has lasted for newNormal. So a link that is known to be
// slow keeps its old range, and beforeRise leaves out a slowdown that began before the map was
// made.
//
// Two kinds of slowdown still become usual:
//   - A mild one, below Range.far, unless it began only shortly before the map was made.
//   - A long one that the map did not report, such as one from the cluster's start. It is usual
//     after newNormal, and can hide a similar one for the rest of that day.
func (m *Map) learnUsual(now time.Time) {
	u := &m.usual
	if !u.outdated && now.Sub(u.learned) < u.slot {
		return // no older probes have arrived, and no new slot is complete
	}
	oldest := m.oldestProbe(now)
	history := now.Sub(m.time(oldest))
	u.slot = min(max(history/fewestSlots, shortestSlot), longestSlot)

	// A link without round trips loses its range, unless they are missing because the probes of a
	// slow host are ignored.
	ranges := m.rangesOfSlowHosts()
	for l, slots := range m.slotsByLink(now, oldest) {
		slow := u.slow[l]
		switch {
		case slow == nil:
		case u.mayBeUsual(slow):
			slow.needsRecheck = true // drop it unless it is also above its new range
		case u.keepsRange(now, slow):
			ranges[l] = u.ranges[l]
			continue
		}
		limit := m.tick(now.Add(-newNormal))
		healthy := beforeRise(slots, limit)
		ignoreIncidents(slotsFrom(healthy, limit))
		// With too few slots for a new range, keep the old one.
		ranges[l] = cmp.Or(rangeOfSlots(healthy), u.ranges[l])
	}
	u.ranges = ranges
	u.learned = now
	u.outdated = false
}

// oldestProbe returns the time of the oldest probe, or now if the map has none.
func (m *Map) oldestProbe(now time.Time) tick {
	oldest := m.tick(now)
	for _, s := range m.sources {
		if len(s.sent) > 0 {
			oldest = min(oldest, s.sent[0].at)
		}
	}
	return oldest
}

// rangesOfSlowHosts returns the current usual ranges of all links of the groups that have a slow
// host. The probes of a slow host are ignored, so a link with no other probes would otherwise lose
// its range.
func (m *Map) rangesOfSlowHosts() map[link]Range {
	ranges := map[link]Range{}
	for _, s := range m.sources {
		if !s.slow {
			continue
		}
		for _, group := range m.groups() {
			l := linkOf(s.Group, group)
			ranges[l] = m.usual.ranges[l]
		}
	}
	return ranges
}

// mayBeUsual reports whether to recompute a slow link's usual range, because newly fetched older
// probes may show that it was always this slow. A mild slowdown that is already reported keeps its
// range: it is too small for beforeRise to leave out, so the new range would hide it.
func (u *usualRanges) mayBeUsual(s *slowLink) bool {
	return u.outdated && (!s.reported() || s.P50 > s.Usual.far())
}

// keepsRange reports whether the range of a slow link must stay as it is.
func (u *usualRanges) keepsRange(now time.Time, s *slowLink) bool {
	if !s.reported() && u.slot < trustedSlot {
		return false
	}
	return now.Sub(s.since) < newNormal
}

// slotsByLink returns the time slots of each link that has round trips, newest first. A slot with
// too few round trips for a median is merged with the next older one. It leaves out the probes of
// slow hosts, and the slots in which the link was reported as slow.
func (m *Map) slotsByLink(now time.Time, oldest tick) map[link][]linkSlot {
	u := &m.usual
	groups := m.groupLevel(maxDepth)
	// codes collects each link's round trips, by linkIndex, until there are enough for a slot.
	codes := make([][]uint8, len(groups.places)*len(groups.places))
	slots := map[link][]linkSlot{}

	// Leave out the newest probes (at least one window), or a new map would learn a slowdown as
	// usual before it could report it.
	newest := m.tick(now.Add(-max(u.slot, window*m.o.Interval)))
	oldest = max(oldest, m.tick(now.Add(-keptThin)))
	for until := newest; until > oldest; until -= ticks(u.slot) {
		from := until - ticks(u.slot)
		m.each(from, until, func(prober, target *source, p *probe) {
			if p.result == probelog.First && !prober.slow && !target.slow {
				i := groups.linkIndex(prober, target)
				codes[i] = append(codes[i], p.value)
			}
		})
		wasSlow := u.slowBetween(from, until)
		for i := range codes {
			if len(codes[i]) == 0 {
				continue
			}
			l := groups.linkAt(i)
			if _, known := slots[l]; !known {
				slots[l] = nil // keep the link's range even if it gets no slot
			}
			if wasSlow[l] {
				codes[i] = codes[i][:0]
			} else if len(codes[i]) >= medianSamples {
				slots[l] = append(slots[l], slotOf(from, codes[i]))
				codes[i] = codes[i][:0]
			}
		}
	}
	return slots
}

// slowBetween returns the links that were reported as slow between from and until, and have since
// recovered.
func (u *usualRanges) slowBetween(from, until tick) map[link]bool {
	links := map[link]bool{}
	for _, e := range u.ended {
		if e.from < until && from < e.until {
			links[e.link] = true
		}
	}
	return links
}

func slotOf(from tick, codes []uint8) linkSlot {
	codes = slices.Clone(codes)
	slices.Sort(codes)
	return linkSlot{
		from:  from,
		codes: codes,
		p50:   percentile(codes, 50, medianSamples),
		p75:   percentile(codes, 75, medianSamples),
	}
}

// beforeRise returns the slots from before a slowdown that is still going on: it drops the newest
// slots for as long as they are far slower than the quickest ones. It compares only the slots since
// limit, so an older rise is treated as usual.
//
//	100 ms          ┌──────────
//	  1 ms  ────────┘
//	        ├ kept ─┤         now
//
// It compares p75 as well as the median. One slow host among four takes part in half of the probes,
// so the link's median is quick in some slots and slow in others.
func beforeRise(slots []linkSlot, limit tick) []linkSlot {
	recent := slotsFrom(slots, limit)
	if len(recent) == 0 {
		return slots
	}
	lowestP50, lowestP75 := recent[0].p50, recent[0].p75
	for _, s := range recent {
		lowestP50 = min(lowestP50, s.p50)
		lowestP75 = min(lowestP75, s.p75)
	}
	lastQuick := slices.IndexFunc(recent, func(s linkSlot) bool {
		return s.p50 <= farAbove(lowestP50) && s.p75 <= farAbove(lowestP75)
	})
	if lastQuick < 0 {
		return slots
	}
	return slots[lastQuick:]
}

// slotsFrom returns the slots that begin at or after limit. The result shares memory with slots.
func slotsFrom(slots []linkSlot, limit tick) []linkSlot {
	if i := slices.IndexFunc(slots, func(s linkSlot) bool { return s.from < limit }); i >= 0 {
		return slots[:i]
	}
	return slots
}

// ignoreIncidents finds the slots whose median is far above that of the typical slot, and sets that
// median to zero, which rangeOf ignores. Otherwise a past slowdown that this map did not report
// would become usual, and hide the next one. The slots keep their round trips, because rangeOfSlots
// needs them to recognise distant hosts.
func ignoreIncidents(slots []linkSlot) {
	if len(slots) == 0 {
		return
	}
	var medians []time.Duration
	for _, s := range slots {
		medians = append(medians, s.p50)
	}
	slices.Sort(medians)
	highest := farAbove(medians[len(medians)/2])
	for i := range slots {
		if slots[i].p50 > highest {
			slots[i].p50 = 0
		}
	}
}

// rangeOfSlots returns the range of the slots' medians, or zero if there are too few.
//
// If many of a link's probes always go to distant hosts, its median can jump to their round trip at
// any time. The range is then extended to include that round trip.
func rangeOfSlots(slots []linkSlot) Range {
	var p50s, p75s []time.Duration
	for _, s := range slots {
		p50s = append(p50s, s.p50)
		p75s = append(p75s, s.p75)
	}
	usual := rangeOf(p50s)
	if usual.High > 0 && shareAbove(slots, usual.far()) >= distantShare {
		usual.High = rangeOf(p75s).High
	}
	return usual
}

// shareAbove returns the share of the round trips that are longer than limit.
func shareAbove(slots []linkSlot, limit time.Duration) float64 {
	highest := probelog.Code(limit)
	var above tally
	for _, s := range slots {
		for _, code := range s.codes {
			above.add(code > highest)
		}
	}
	return above.share()
}
