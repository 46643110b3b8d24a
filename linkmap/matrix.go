package linkmap

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/probelog"
)

// MaxPlaces is how many rows a Matrix can have.
const MaxPlaces = 1280

// ErrTooLarge is the error of a View with more than MaxPlaces rows.
var ErrTooLarge = errors.New("too many members for one matrix; show groups, and open only some of them")

// Place is a part of the cluster that the map shows or blames: a group or a member. In a Series the
// zero value is the whole cluster.
type Place struct {
	Group  string `json:"group"`
	Member string `json:"member,omitempty"` // empty for the whole group
}

func (p Place) String() string { return cmp.Or(p.Member, p.Group) }

func (p Place) has(s *source) bool {
	if p.Member != "" {
		return p.Member == s.Name
	}
	return p.Group == "" || within(s.Group, p.Group)
}

// View selects a Matrix.
type View struct {
	From, Until time.Time
	Depth       int      // how many parts of a path make a group; 0 means all
	Open        []string // the groups whose members get rows of their own
	OpenAll     bool

	// Failed has the names of the members that were dead at Until. Without it only the members
	// that are still dead count.
	Failed map[string]bool
}

// Matrix has a cell for each pair of places. It does not change with the Map.
type Matrix struct {
	Places []Place
	Depth  int // the highest View.Depth that makes a difference

	// Members counts the members of each place, and Failed those among them that were dead at the
	// end of the View.
	Members, Failed []int

	// From is earlier than that of the View if single members have rows, and the View is too short
	// for all of them to probe each other.
	From time.Time

	epoch       time.Time
	from, until tick
	bins        bins
	rows        []matrixRow
	usual       map[link]Range
}

type matrixRow struct {
	hash   uint32
	codes  []byte // the member's last round trip to each hash in roster (source.row)
	roster []uint32

	outages []outage
}

// Matrix returns the probes of a view. Members that had left by its end have no place. After
// [ErrTooLarge], open fewer groups.
func (m *Map) Matrix(v View) (*Matrix, error) {
	matrix := &Matrix{Depth: m.depth, From: v.From, epoch: m.epoch, usual: m.usual.ranges}
	index := map[Place]int{}
	rowOf := make([]int, len(m.sources))
	inside := map[Place][]*source{}
	for i, s := range m.sources {
		p := Place{Group: cut(s.Group, cmp.Or(v.Depth, maxDepth))}
		open := v.OpenAll || slices.Contains(v.Open, p.Group)
		if open {
			p.Member = s.Name
		}
		inside[p] = append(inside[p], s)
		gone := s.gone() && !s.Since.After(v.Until)
		if gone && s.State == memberlist.StateLeft {
			rowOf[i] = -1
			continue
		}
		row := matrixRow{}
		if open {
			row.hash = s.hash
			matrix.From = v.Until.Add(-max(v.Until.Sub(v.From), m.round()))
			// Use source.row only if the view includes the time when the map was made. For later
			// times, the fetched probes have the same data.
			if matrix.From.Before(m.epoch) && !v.Until.Before(m.epoch) {
				row.codes, row.roster = s.row, s.rowRoster
			}
		}
		if _, ok := index[p]; !ok {
			index[p] = len(matrix.Places)
			matrix.Places = append(matrix.Places, p)
			matrix.rows = append(matrix.rows, row)
			matrix.Members = append(matrix.Members, 0)
			matrix.Failed = append(matrix.Failed, 0)
		}
		rowOf[i] = index[p]
		matrix.Members[rowOf[i]]++
		if gone || v.Failed[s.Name] {
			matrix.Failed[rowOf[i]]++
		}
	}
	n := len(matrix.Places)
	if n > MaxPlaces {
		return nil, ErrTooLarge
	}
	for i, p := range matrix.Places {
		matrix.rows[i].outages = m.outagesOf(inside[p])
	}
	matrix.from = m.tick(matrix.From)
	matrix.until = m.tick(v.Until)
	matrix.bins = m.sortInto(n*n, matrix.from, matrix.until, func(prober, target *source, _ tick) int {
		if rowOf[prober.index] < 0 || rowOf[target.index] < 0 {
			return -1
		}
		return rowOf[prober.index]*n + rowOf[target.index]
	})
	return matrix, nil
}

// Cell returns the probes from Places[from] to Places[to].
func (x *Matrix) Cell(from, to int) Cell {
	probes := x.bins.bin(from*len(x.Places) + to)
	a := &x.rows[from]
	b := &x.rows[to]
	c := cellOf(x.epoch, probes)
	down := x.Failed[from] == x.Members[from] || x.Failed[to] == x.Members[to]
	if len(a.outages)+len(b.outages) > 0 {
		past := linkPast{x.from, x.until, [2][]outage{a.outages, b.outages}, probes}
		c.Outage = past.hasGap()
		down = down && !past.answeredWhileDown()
	}
	c.Unreachable = c.Unreachable || down
	if c.Unanswered > 0 && min(x.Members[from], x.Members[to]) == 1 {
		c.Outage = true // of a single member, which need not have been declared dead yet
	}
	if x.Places[from].Member == "" && x.Places[to].Member == "" {
		c.Usual = x.usual[linkOf(x.Places[from].Group, x.Places[to].Group)]
	} else if len(probes) == 0 && a.codes != nil {
		if i, ok := slices.BinarySearch(a.roster, b.hash); ok && a.codes[i] <= probelog.MaxCode {
			c.Samples = 1
			c.Last = probelog.RTT(a.codes[i])
		}
	}
	return c
}

// Slot is a part of a Series.
type Slot struct {
	Until time.Time `json:"until"`
	Cell

	// Worst is the highest P50 between two groups. Only the Series of the whole cluster has it.
	Worst time.Duration `json:"worst_ns,omitempty"`
}

// Series returns the probes from one place to another in n slots of equal length, the oldest first.
// The slots of an outage are Unreachable. One that still lasts reaches into the future.
func (m *Map) Series(a, b Place, from, until time.Time, n int) []Slot {
	var slots []Slot
	var probes []probe
	past := m.pastAround(a, b, from, until)
	length := until.Sub(from) / time.Duration(max(1, n))
	for i := range n {
		s := Slot{Until: from.Add(time.Duration(i+1) * length)}
		begin := m.tick(s.Until.Add(-length))
		end := m.tick(s.Until)
		probes = probes[:0]
		m.each(begin, end, func(prober, target *source, p *probe) {
			if a.has(prober) && b.has(target) {
				probes = append(probes, m.shown(prober, target, p))
				past.add(a, b, prober, target, p)
			}
		})
		s.Cell = cellOf(m.epoch, probes)
		if a == (Place{}) && b == a && len(probes) > 0 {
			for _, c := range m.links(begin, end) {
				s.Worst = max(s.Worst, c.P50)
			}
		} else if a.Member == "" && b.Member == "" {
			s.Usual = m.usual.ranges[linkOf(a.Group, b.Group)]
		}
		slots = append(slots, s)
	}
	for _, o := range past.outages() {
		for i, s := range slots {
			if o.from <= m.tick(s.Until) && o.until > m.tick(s.Until.Add(-length)) {
				slots[i].Unreachable = true
			}
		}
	}
	return slots
}
