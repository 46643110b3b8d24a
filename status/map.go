package status

import (
	"cmp"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/serf/coordinate"
)

// Report says what is broken now, and how much of the cluster the map has seen.
type Report struct {
	Findings []linkmap.Finding `json:"findings"`
	Coverage linkmap.Coverage  `json:"coverage"`

	// History is how far back the map has the members' probes. A latency that rose before that time
	// is not found. MoreHistory says that older probes are still being fetched.
	History     time.Duration `json:"history_ns,omitempty"`
	MoreHistory bool          `json:"more_history,omitempty"`

	// Unjudged says that the findings of a past time were asked for, and that the map was not
	// collected then, or that they are no longer kept.
	Unjudged bool `json:"unjudged,omitempty"`

	// FailuresSince is when the Server first saw another member, or zero. It does not know of
	// members that failed earlier.
	FailuresSince time.Time `json:"failures_since,omitzero"`

	// The parameters ended and since name a fault by the ID and the Since of a finding. Without since
	// it is the last one with that ID. If it still Lasts, it is among Findings, perhaps with another
	// Since. Otherwise it has Ended, unless the Server has no record of it. Breaks are the times in
	// between in which the map did not find it.
	Ended  *EndedFinding `json:"ended,omitempty"`
	Lasts  bool          `json:"lasts,omitempty"`
	Breaks []Break       `json:"breaks,omitempty"`
}

// Break is a time in which a fault was not found. Loss that returns within a minute of its alert
// is still the same fault.
type Break struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
}

// EndedFinding is a finding as the map reported it at its worst, which was at the time Worst.
type EndedFinding struct {
	linkmap.Finding
	Worst    time.Time `json:"worst"`
	LastSeen time.Time `json:"last_seen"`

	// Until is when the map no longer found it. It is zero if the map was not collected right after
	// LastSeen.
	Until time.Time `json:"until,omitzero"`
}

// Map is the latency or the loss between all places. Its lists have a cell for each pair, row by
// row: the probes from Places[i] to Places[j] are at i·len(Places) + j.
type Map struct {
	Report
	From   time.Time       `json:"from"`
	Until  time.Time       `json:"until"`
	Show   string          `json:"show"`  // p50, p90, p99 or loss
	Depth  int             `json:"depth"` // how many parts the paths of the groups have
	Places []linkmap.Place `json:"places"`

	// Members counts the members of each place, and Failed those among them that have failed.
	Members []int `json:"members"`
	Failed  []int `json:"failed"`

	// Values has a byte v for each cell. 255 means no value. Otherwise the round trip is 10 µs ·
	// 2^(v/12), or the loss is (v/240)².
	Values []byte `json:"values"`
	Marks  []byte `json:"marks"`  // MarkUnreachable and so on
	Probes []byte `json:"probes"` // how many; 255 means that many or more

	// Cells has all numbers. It is there if the request has cells=yes, and there are at most 128
	// Places.
	Cells []linkmap.Cell `json:"cells,omitempty"`
}

// The bits of Map.Marks.
const (
	MarkUnreachable = 1 << iota // as linkmap.Cell.Unreachable
	MarkUnusual                 // P50 is above its usual range
	MarkLast                    // too few samples for P50; the value is the newest one
	MarkGuessed                 // no sample; the value comes from network coordinates
	MarkLossy                   // at least three pings, and one in twenty, were lost
	MarkOutage                  // as linkmap.Cell.Outage; the loss has no value, unless it is lossy
)

const (
	maxDetailed = 128
	maxHistory  = 24 * time.Hour
	maxWait     = time.Minute

	// leastHistory is the least history that a request for the map waits for. With less, a slowdown
	// of half an hour would be missed, or a few quick minutes mistaken for the usual latency.
	leastHistory = 40 * time.Minute

	// Up to fewMembers members, a row for each member is more useful than a row for each IP
	// network.
	fewMembers = 16
)

// serveFindings is GET /v1/findings?at=TIME&ended=ID&since=TIME&wait=3s.
func (s *Server) serveFindings(r *http.Request) (report any, err error) {
	p := httpapi.ParamsOf(r)
	at := p.Time("at", time.Time{})
	since := p.Time("since", time.Time{})
	wait := p.Duration("wait", defaultWait, maxWait)
	if p.Err != nil {
		return nil, p.Err
	}
	err = s.readMap(r.Context(), 0, wait, func(links *linkmap.Map, found Report) {
		found.History, found.MoreHistory = links.Reach(time.Now())
		if !at.IsZero() {
			found.Findings, found.Unjudged = s.collector.past.at(at)
		}
		if p.Has("ended") {
			s.collector.past.describe(&found, p.Get("ended"), since, cmp.Or(at, time.Now()))
		}
		report = found
	})
	return report, err
}

// defaultWait is how long a request waits for logs that are still being fetched.
const defaultWait = 3 * time.Second

// serveMap is GET
// /v1/map?show=p50&by=group&depth=0&open=GROUP&since=10m&at=TIME&cells=no&fit=0&wait=3s. With fit,
// each member gets its own row if there are at most fit members and grouping them is not useful.
//
// Within wait, it waits for at least leastHistory of probes, but Coverage counts only the time that
// the map shows. serveFindings waits for no history.
func (s *Server) serveMap(r *http.Request) (any, error) {
	params := httpapi.ParamsOf(r)
	view := linkmap.View{Depth: int(params.Number("depth", 0, 4)), Open: params.Values["open"], OpenAll: params.Choice("by", "group", "member") == "member"}
	view.Until = params.Time("at", time.Now())
	view.From = view.Until.Add(-params.Duration("since", 10*time.Minute, maxHistory))
	answer := &Map{Until: view.Until, Show: params.Choice("show", "p50", "p90", "p99", "loss")}
	detailed := params.Choice("cells", "no", "yes") == "yes"
	wait := params.Duration("wait", defaultWait, maxWait)
	fit := int(params.Number("fit", 0, linkmap.MaxPlaces))
	if params.Err != nil {
		return nil, params.Err
	}
	if !view.OpenAll && fit > 0 {
		view.OpenAll = s.members.groupsSayLittle(&s.o, fit)
	}
	if params.Has("at") {
		view.Failed = map[string]bool{}
		for _, then := range s.members.asOf(view.Until) {
			view.Failed[then.Name] = then.State == "failed"
		}
	}
	past := params.Has("at") && view.Until.Before(time.Now())
	shown := time.Since(view.From)
	var matrix *linkmap.Matrix
	var err error
	read := func(links *linkmap.Map, found Report) {
		answer.Report = found
		if params.Has("at") {
			answer.Findings, answer.Unjudged = s.collector.past.at(view.Until)
		}
		// Report coverage only for the time range shown, although compute has waited for
		// leastHistory.
		answer.Coverage = links.Coverage(time.Now(), shown)
		answer.History, answer.MoreHistory = links.Reach(time.Now())
		matrix, err = links.Matrix(view)
	}
	return s.compute(r, max(shown, leastHistory), wait, read, func(*http.Request) (any, error) {
		if err != nil {
			return nil, httpapi.Errorf(http.StatusBadRequest, "%v", err)
		}
		answer.fill(matrix, past, detailed && len(matrix.Places) <= maxDetailed)
		if s.o.Serf != nil && answer.Show == "p50" && !params.Has("at") {
			answer.guess(s.o.Serf.GetCachedCoordinate)
		}
		return answer, nil
	})
}

// groupsSayLittle reports whether the map should show single members instead of groups. That
// requires at most fit members, which are either all in one group, or are few and grouped only by
// IP network.
func (m *members) groupsSayLittle(o *Options, fit int) bool {
	all := m.list(func(r *record, _ *Member) bool { return r.last().state != memberlist.StateLeft })
	oneGroup := !slices.ContainsFunc(all, func(one Member) bool { return one.Group != all[0].Group })
	placed := o.Group != nil || slices.ContainsFunc(all, func(one Member) bool { return pathOf(o.GroupBy, one.Tags) != "" })
	fewByNetwork := !placed && len(all) <= fewMembers
	return len(all) <= fit && (oneGroup || fewByNetwork)
}

// fill writes the cells of x. Those of the past get no usual range, because the map knows only the
// present one.
func (m *Map) fill(x *linkmap.Matrix, past, detailed bool) {
	n := len(x.Places)
	m.From = x.From
	m.Depth = x.Depth
	m.Places = x.Places
	m.Members = x.Members
	m.Failed = x.Failed
	m.Values = make([]byte, n*n)
	m.Marks = make([]byte, n*n)
	m.Probes = make([]byte, n*n)
	for i := range n * n {
		c := x.Cell(i/n, i%n)
		if past {
			c.Usual = linkmap.Range{}
		}
		m.Values[i], m.Marks[i] = encode(&c, m.Show)
		m.Probes[i] = byte(min(c.Samples+c.Lost+c.Unanswered, math.MaxUint8))
		if detailed {
			m.Cells = append(m.Cells, c)
		}
	}
}

func isLossy(c *linkmap.Cell) bool { return c.Lost >= 3 && c.Loss() >= 0.05 }

// showsLoss reports whether the loss of c is worth a figure. After an outage, a low one would make
// the link look perfect.
func showsLoss(c *linkmap.Cell) bool { return c.Samples+c.Lost > 0 && (!c.Outage || isLossy(c)) }

func encode(c *linkmap.Cell, show string) (value, marks byte) {
	if c.Unreachable {
		marks |= MarkUnreachable
	}
	if c.Unusual() {
		marks |= MarkUnusual
	}
	if isLossy(c) {
		marks |= MarkLossy
	}
	if c.Outage {
		marks |= MarkOutage
	}
	rtt := c.P50
	switch {
	case show == "loss" && showsLoss(c):
		return byte(math.Round(probelog.MaxCode * math.Sqrt(c.Loss()))), marks
	case show == "loss":
		return probelog.NoCode, marks
	case show == "p90":
		rtt = c.P90
	case show == "p99":
		rtt = c.P99
	case rtt == 0 && c.Samples > 0:
		rtt = c.Last
		marks |= MarkLast
	}
	if rtt == 0 {
		return probelog.NoCode, marks
	}
	return probelog.Code(rtt), marks
}

// guess estimates round trips from network coordinates, for the pairs of members that have no
// probe.
func (m *Map) guess(coordinateOf func(name string) (*coordinate.Coordinate, bool)) {
	n := len(m.Places)
	at := make([]*coordinate.Coordinate, n)
	for i, p := range m.Places {
		// A new coordinate has a large error, and is not used.
		if c, ok := coordinateOf(p.Member); ok && c.Error < 0.5 {
			at[i] = c
		}
	}
	for i := range n * n {
		from := at[i/n]
		to := at[i%n]
		blank := m.Probes[i] == 0 && m.Marks[i]&^MarkOutage == 0
		bothPlaced := from != nil && to != nil
		if blank && bothPlaced && from != to {
			m.Values[i] = probelog.Code(from.DistanceTo(to))
			m.Marks[i] |= MarkGuessed
		}
	}
}

// serveHistory is GET /v1/history?since=6h&at=TIME&slots=36&wait=3s, with from and to for members
// or from_group and to_group for groups. Without these it is about the whole cluster.
func (s *Server) serveHistory(r *http.Request) (any, error) {
	p := httpapi.ParamsOf(r)
	from := linkmap.Place{Group: p.Get("from_group"), Member: p.Get("from")}
	to := linkmap.Place{Group: p.Get("to_group"), Member: p.Get("to")}
	until := p.Time("at", time.Now())
	begin := until.Add(-p.Duration("since", 6*time.Hour, maxHistory))
	slots := max(1, int(p.Number("slots", 36, 144)))
	wait := p.Duration("wait", defaultWait, maxWait)
	if p.Err != nil {
		return nil, p.Err
	}
	past := p.Has("at") && until.Before(time.Now())
	var series []linkmap.Slot
	read := func(links *linkmap.Map, _ Report) { series = links.Series(from, to, begin, until, slots) }
	return s.compute(r, time.Since(begin), wait, read, func(*http.Request) (any, error) {
		for i, slot := range series {
			if begin.After(time.Now()) {
				series[i].Cell = linkmap.Cell{} // nobody knows whether an outage will last
			} else if past {
				series[i].Usual = linkmap.Range{} // as in fill
			}
			begin = slot.Until
		}
		return series, nil
	})
}
