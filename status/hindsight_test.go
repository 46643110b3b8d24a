package status_test

import (
	"fmt"
	"io"
	"math"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/promise"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/status"
)

// TestPromisePastIsTrue injects random faults, and notes what the API says meanwhile. At the end it
// asks about each of those times again. The answers must agree with the notes and with the faults,
// or leave a figure out.
func TestPromisePastIsTrue(t *testing.T) {
	promise.Check(t, testkit.Sample[uint64](t, 20, 1), func(r *promise.Run) {
		h := newHindsight(r)
		for range 2 {
			h.incident()
			h.pass(20*time.Second, 80*time.Second)
		}
		h.pass(time.Minute, 4*time.Minute) // the finding of a slow link ends late
		for i, live := range h.notes {
			past := h.ask(live.at, atParam(live.at))
			h.compareFindings(live, past)
			h.compareMembers(live, past)
			h.compareCells(live, past)
			h.followLinks(i)
			h.checkLoss(live)
			h.checkLoss(past)
			h.checkOutages(past)
		}
	})
}

const (
	noteEvery = 7 * time.Second
	mapWindow = 3 * time.Minute
	slotTime  = 5 * time.Second

	tolerance = 0.1              // of a finding's round trip or loss, and of a cell's median
	longCut   = 30 * time.Second // in this time each member probes each other one
	comeBack  = time.Minute      // how long members may take to find each other after a fault
)

var (
	// nine are the members. The letter is the rack, and a1 has the Server.
	nine = strings.Fields("a1 a2 a3 b1 b2 b3 c1 c2 c3")

	// charted are the links whose history is read.
	charted = [][2]string{{"a", "b"}, {"b", "b"}, {"c", "b"}, {"a2", "b2"}, {"b1", "b2"}}
)

// membersOf returns the members of a place, which is a rack or a member.
func membersOf(place string) []string {
	return slices.DeleteFunc(slices.Clone(nine), func(name string) bool { return !strings.HasPrefix(name, place) })
}

type hindsight struct {
	*promise.Faults
	api   *racks
	notes []answers
	wrong map[string]bool // the claims that have been reported
}

func newHindsight(r *promise.Run) *hindsight {
	network := memberlisttest.New(memberlisttest.Options{Seed: r.Rand.Uint64()})
	r.Cleanup(network.Close)
	lists := map[string]*memberlist.Memberlist{}
	h := &hindsight{api: &racks{t: r.T}, wrong: map[string]bool{}}
	h.Faults = &promise.Faults{Run: r, Network: network, Link: memberlisttest.Faults{Latency: time.Millisecond}}
	h.Start = func(name string) {
		conf := memberlist.DefaultLANConfig()
		conf.Name = name
		conf.Transport = network.Transport(name)
		conf.LogOutput = io.Discard
		conf.EnableCompression = false // it would take much of the test's time
		list, err := memberlist.Create(conf)
		if err != nil {
			r.Fatal(err)
		}
		r.Cleanup(func() { list.Shutdown() })
		lists[name] = list
		go list.Join([]string{lists["a1"].LocalNode().Address()}) // after a cut, the others find it
	}
	h.Stop = func(name string, graceful bool) {
		if graceful {
			lists[name].Leave(time.Second)
		}
		lists[name].Shutdown()
	}
	h.Add(nine...)
	rack := func(n *memberlist.Node) string { return n.Name[:1] }
	h.api.server = status.New(lists["a1"], status.Options{Map: status.MapAlways, Group: rack})
	r.Cleanup(func() { h.api.server.Close() })
	time.Sleep(2 * time.Minute)
	return h
}

// draw returns a fault of a rack, of the link between two racks, or of a host other than a1.
func (h *hindsight) draw() *promise.Fault {
	r := h.Run
	two := promise.SomeOf(r, 2, []string{"a", "b", "c"})
	f := h.Draw(membersOf(two[0]), promise.Cut, promise.Cut, promise.Cut, promise.Slow, promise.Lossy, promise.Kill, promise.PowerOff)
	switch {
	case f.Stops() || r.OneIn(5):
		f.Hosts = promise.SomeOf(r, 1, nine[1:])
	case r.OneIn(3):
		f.Others = membersOf(two[1])
	}
	return f
}

// incident injects one fault, and often something more that makes it hard to look back.
func (h *hindsight) incident() {
	first := h.Begin(h.draw())
	h.pass(35*time.Second, time.Minute)
	switch h.Run.Rand.IntN(4) {
	case 0: // another fault overlaps it
		second := h.Begin(h.draw())
		if second.Stops() || h.Run.OneIn(2) {
			h.pass(35*time.Second, time.Minute)
		}
		h.pass(7*time.Second, 21*time.Second)
		h.End(promise.OneOf(h.Run, first, second, second))
		h.pass(21*time.Second, time.Minute)
	case 1: // it returns, often within a minute
		again := *first
		h.End(first)
		h.pass(21*time.Second, 90*time.Second)
		h.Begin(&again)
		h.pass(35*time.Second, time.Minute)
	case 2: // its members change more often than the Server can keep
		h.End(first)
		h.pass(21*time.Second, 21*time.Second)
		for range promise.OneOf(h.Run, 9, 33) {
			h.Roll(first.Hosts[len(first.Hosts)-1:], 1, time.Second)
		}
	}
	h.EndAll()
}

// pass lets time pass, and takes notes.
func (h *hindsight) pass(least, most time.Duration) {
	for range h.Run.Between(least, most) / noteEvery {
		time.Sleep(noteEvery - time.Second + time.Millisecond)
		h.notes = append(h.notes, h.ask(time.Now(), ""))
		time.Sleep(time.Second)
	}
}

// answers is what the API says about one time.
type answers struct {
	at      time.Time
	live    bool
	report  status.Report
	members []status.Member
	maps    []status.Map   // of racks, and of members
	slots   []linkmap.Slot // of the charted links; each has ended slotTime before
}

func (h *hindsight) ask(at time.Time, when string) answers {
	a := answers{at: at, live: when == ""}
	a.report = read[status.Report](h.api, "/v1/findings?wait=0s"+when)
	a.members = read[[]status.Member](h.api, "/v1/members?"+when)
	for _, by := range []string{"group&cells=yes", "member"} {
		a.maps = append(a.maps, read[status.Map](h.api, fmt.Sprint("/v1/map?wait=0s&show=loss&since=", mapWindow, "&by=", by, when)))
	}
	const slots = 12 // as on the page, the chart is much longer than a slot
	for _, link := range charted {
		ends := "&from=%s&to=%s"
		if len(link[0]) == 1 {
			ends = "&from_group=%s&to_group=%s"
		}
		path := fmt.Sprintf("/v1/history?wait=0s&slots=%d&since=%v"+ends, slots, slots*slotTime, link[0], link[1])
		a.slots = append(a.slots, read[[]linkmap.Slot](h.api, path+when)[slots-2])
	}
	return a
}

// expect counts one check of a claim, and reports the first that fails.
func (h *hindsight) expect(claim string, ok bool, at time.Time, format string, args ...any) {
	h.Run.Count(claim, 1)
	if !ok && !h.wrong[claim] {
		h.wrong[claim] = true
		h.Run.Errorf("wrong at %s: %s: %s", at.Format(time.TimeOnly), claim, fmt.Sprintf(format, args...))
	}
}

func near[T time.Duration | float64](a, b T) bool {
	return math.Abs(float64(a-b)) <= tolerance*float64(max(a, b))
}

func (h *hindsight) compareFindings(live, past answers) {
	same := func(a, b linkmap.Finding) bool {
		verdict := func(f linkmap.Finding) string {
			return fmt.Sprint(f.ID, f.Kind, f.Symptom, f.Where, f.Other, f.Direction, f.Since, f.Usual)
		}
		sameText := a.Symptom != linkmap.Down || a.Text == b.Text
		return verdict(a) == verdict(b) && near(a.RTT, b.RTT) && near(a.Loss, b.Loss) && sameText
	}
	if was, is := live.report.Findings, past.report.Findings; len(was)+len(is) > 0 {
		h.expect("same findings", slices.EqualFunc(was, is, same), live.at, "they were %+v, and are %+v", was, is)
	}
}

func (h *hindsight) compareMembers(live, past answers) {
	for _, was := range live.members {
		is := "missing"
		if i := slices.IndexFunc(past.members, func(m status.Member) bool { return m.Name == was.Name }); i >= 0 {
			is = past.members[i].State
		}
		if is == "unknown" && h.changesOften(was.Name) {
			h.Run.Count("exception: the state is no longer kept", 1)
			continue
		}
		want := strings.Replace(was.State, "suspect", "alive", 1)
		h.expect("same members", is == want, live.at, "%s was %s, and is %s", was.Name, was.State, is)
	}
}

// changesOften reports whether a member of a place may have had more changes than the Server keeps.
func (h *hindsight) changesOften(place string) bool {
	n := 0
	for _, f := range h.History {
		if f.Kind == promise.Leave && strings.HasPrefix(f.Hosts[0], place) {
			n++
		}
	}
	return n > 20
}

func probesOf(c linkmap.Cell) int { return c.Samples + c.Lost + c.Unanswered }

// compareCells compares the map of racks and the charts. A cell may have gained probes that were
// fetched late.
func (h *hindsight) compareCells(live, past answers) {
	compare := func(link any, was, is linkmap.Cell) {
		same := probesOf(is) > probesOf(was) || probesOf(is) == probesOf(was) && near(was.P50, is.P50)
		h.expect("same probes", same && is.Samples >= was.Samples, live.at, "%v was %+v, and is %+v", link, was, is)
		if was.Usual.High > 0 {
			h.expect("same usual range, or none", is.Usual == was.Usual || is.Usual.High == 0, live.at, "%v had %v, and has %v", link, was.Usual, is.Usual)
		}
	}
	was, is := live.maps[0], past.maps[0]
	for i := range was.Cells {
		compare([]linkmap.Place{was.Places[i/3], was.Places[i%3]}, was.Cells[i], is.Cells[i])
	}
	for i, link := range charted {
		compare(link, live.slots[i].Cell, past.slots[i].Cell)
	}
}

// followLinks asks what has become of each finding in the note with this index.
func (h *hindsight) followLinks(note int) {
	at := h.notes[note].at
	for _, f := range h.notes[note].report.Findings {
		// The fault has ended when it is missing, unless it comes back with the same Since. If its
		// Since has moved, it may also have ended between two notes.
		sure, last, since := note, note, f.Since
		var missed []time.Time
		for i := note + 1; i < len(h.notes); i++ {
			found := h.notes[i].report.Findings
			j := slices.IndexFunc(found, func(g linkmap.Finding) bool { return g.ID == f.ID })
			if j >= 0 && (i == last+1 || found[j].Since.Equal(since)) {
				if sure == last && found[j].Since.Equal(since) {
					for _, between := range h.notes[last+1 : i] {
						missed = append(missed, between.at)
					}
					sure = i
				}
				last, since = i, found[j].Since
			}
		}
		type span struct{ From, Until time.Time }
		link := url.Values{"ended": {f.ID}, "since": {f.Since.Format(time.RFC3339Nano)}}
		got := read[struct {
			Ended  *status.EndedFinding
			Lasts  bool
			Breaks []span
		}](h.api, "/v1/findings?wait=0s&"+link.Encode())
		inBreak := func(t time.Time) bool {
			return slices.ContainsFunc(got.Breaks, func(b span) bool {
				return !t.Before(b.From) && t.Before(b.Until) && b.Until.Sub(b.From) <= time.Minute
			})
		}
		for _, t := range missed {
			h.expect("a link shows a break", inBreak(t), at, "%q was missing at %v, and has the breaks %v", f.Text, t, got.Breaks)
		}
		if last == len(h.notes)-1 {
			continue
		}
		// It may have come back between two notes.
		end := got.Ended
		wronglyIncluded := func(a answers) bool { return !a.at.After(end.LastSeen) && !inBreak(a.at) }
		sameFault := end != nil && h.notes[sure].at.Sub(end.LastSeen) <= time.Second && !slices.ContainsFunc(h.notes[last+1:], wronglyIncluded)
		h.expect("a link keeps its fault", sameFault, at, "%q, last seen at %v, leads to %+v", f.Text, h.notes[last].at, end)
		if sameFault && f.Symptom == end.Symptom && f.Symptom != linkmap.Down {
			chance := 1 / math.Sqrt(float64(f.Samples)) // by which a share of few probes may be too high
			asBad := float64(end.RTT) >= (1-tolerance)*float64(f.RTT) && end.Loss >= (1-tolerance)*f.Loss-chance
			h.expect("a link shows the worst", asBad, at, "%+v leads to %+v", f, end)
		}
	}
}

// hits returns how many of the paths between the members of two places f affects, and how many
// paths there are.
func hits(f *promise.Fault, from, to string) (hit, all int) {
	for _, a := range membersOf(from) {
		for _, b := range membersOf(to) {
			if a != b {
				all++
			}
			if f.Hits(a, b) {
				hit++
			}
		}
	}
	return hit, all
}

// faultsOn returns the faults that have affected a link between two times, or shortly before.
func (h *hindsight) faultsOn(from, to string, begin, end time.Time) []*promise.Fault {
	return slices.DeleteFunc(slices.Clone(h.History), func(f *promise.Fault) bool {
		hit, _ := hits(f, from, to)
		return hit == 0 || !f.Overlaps(begin.Add(-comeBack), end)
	})
}

// cutFor returns the longest time between begin and end for which one fault has cut all paths of a
// link.
func (h *hindsight) cutFor(from, to string, begin, end time.Time) (longest time.Duration) {
	for _, f := range h.History {
		if hit, all := hits(f, from, to); f.Kind == promise.Cut && hit == all && all > 0 {
			longest = max(longest, min(f.Ended.Sub(f.Began), f.Ended.Sub(begin), end.Sub(f.Began), end.Sub(begin)))
		}
	}
	return longest
}

// cutOff reports whether a1 was cut off from a member of a place at some time between begin and end.
func (h *hindsight) cutOff(place string, begin, end time.Time) bool {
	return slices.ContainsFunc(h.faultsOn("a1", place, begin, end), func(f *promise.Fault) bool { return f.Kind == promise.Cut })
}

// failed reports whether all members of a place had failed by the time t.
func (a *answers) failed(place string, t time.Time) bool {
	return !slices.ContainsFunc(a.members, func(m status.Member) bool {
		return strings.HasPrefix(m.Name, place) && (m.State != "failed" || m.Since.After(t))
	})
}

// checkLoss checks that a link that was cut does not look perfect, and that one whose members have
// only stopped does not look lossy.
func (h *hindsight) checkLoss(a answers) {
	for _, m := range a.maps {
		for i, value := range m.Values {
			from, to := m.Places[i/len(m.Places)].String(), m.Places[i%len(m.Places)].String()
			faults := h.faultsOn(from, to, m.From, a.at)
			perfect := value == 0 && m.Marks[i]&status.MarkUnreachable == 0
			if h.cutFor(from, to, m.From, a.at) >= longCut {
				if perfect && a.live && h.cutOff(from, a.at, a.at) && !a.failed(from, a.at) {
					h.Run.Count("exception: a log cannot be read behind a partition", 1)
					continue
				}
				if perfect && m.Cells == nil && (h.changesOften(from) || h.changesOften(to)) {
					h.Run.Count("exception: the state is no longer kept", 1)
					continue
				}
				h.expect("a cut is not 0 %", !perfect, a.at, "%s to %s has the marks %b (live: %v)", from, to, m.Marks[i], a.live)
			}
			lossless := func(f *promise.Fault) bool { return f.Kind == promise.Kill || f.Kind == promise.PowerOff }
			if m.Cells != nil && len(faults) == 1 && lossless(faults[0]) {
				// A ping may be lost just before the host starts again.
				c := m.Cells[i]
				ok := m.Marks[i]&status.MarkLossy == 0 && c.Loss() <= 0.02
				h.expect("a failed host is no loss", ok, a.at, "%s to %s has the marks %b and %+v", from, to, m.Marks[i], c)
			}
		}
	}
}

// checkOutages checks that the charts show the cuts, and that a link that worked shows none.
func (h *hindsight) checkOutages(a answers) {
	for i, link := range charted {
		from, to, slot := link[0], link[1], a.slots[i]
		if len(h.faultsOn(from, to, slot.Until.Add(-slotTime), slot.Until)) == 0 {
			// a1 may then declare only one end dead, which looks like a failure of that end.
			isBrief := func(f *promise.Fault) bool { return f.Kind == promise.Cut && f.Ended.Sub(f.Began) < longCut }
			if slot.Unreachable && slices.ContainsFunc(h.faultsOn("a1", to, slot.Until, slot.Until), isBrief) {
				h.Run.Count("exception: both ends were cut off briefly, and a chart invents an outage", 1)
				continue
			}
			h.expect("no false outage in a chart", !slot.Unreachable, a.at, "%v has %+v", link, slot)
		}
		if len(from) == 1 && h.cutFor(from, to, slot.Until.Add(-longCut), slot.Until) == longCut {
			if probesOf(slot.Cell) == 0 && !slot.Unreachable && a.failed(from, slot.Until) == a.failed(to, slot.Until) {
				h.Run.Count("exception: a slot is empty, and neither or both ends had failed", 1)
				continue
			}
			h.expect("a chart shows a cut", slot.Unreachable || slot.Samples == 0 && probesOf(slot.Cell) > 0, a.at, "%v has %+v", link, slot)
		}
	}

	// A rack that was declared failed takes a few seconds to prove that it runs.
	if slices.ContainsFunc(a.members, func(m status.Member) bool { return a.at.Sub(m.Since) < slotTime }) {
		return
	}
	m := a.maps[0]
	for i, c := range m.Cells {
		from, to := m.Places[i/3].Group, m.Places[i%3].Group
		if len(h.faultsOn(from, to, m.From, a.at)) == 0 {
			// A rack that was cut off from a1 may not have been probed in that time.
			mayHaveGap := h.cutOff(from, m.From, a.at) || h.cutOff(to, m.From, a.at)
			ok := !c.Unreachable && c.Lost == 0 && (m.Values[i] == 0 || mayHaveGap)
			h.expect("no false outage in the map", ok, a.at, "%s to %s has the marks %b and %+v", from, to, m.Marks[i], c)
		}
	}
}
