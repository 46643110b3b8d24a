package linkmap

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
)

// Cell is a summary of the probes from one place to another.
type Cell struct {
	// Samples counts the probes whose first ping was answered. Unanswered counts those that got no
	// answer at all because a member had failed or left, or is still suspect. Lost counts the rest.
	Samples    int `json:"samples"`
	Lost       int `json:"lost"`
	Unanswered int `json:"unanswered"`

	// LostThere and LostBack count the probes for which the target's log shows that the ping, or
	// the ack, was lost.
	LostThere int `json:"lost_there"`
	LostBack  int `json:"lost_back"`

	// The percentiles of the round trips are exact to 3 %. They are zero with fewer than 5, 30 and
	// 300 Samples.
	P50 time.Duration `json:"p50_ns,omitempty"`
	P90 time.Duration `json:"p90_ns,omitempty"`
	P99 time.Duration `json:"p99_ns,omitempty"`

	Last   time.Duration `json:"last_ns,omitempty"` // the newest round trip
	LastAt time.Time     `json:"last_at,omitzero"`  // zero if the map knows only that it is from the last round of probes

	// Unreachable says that one of the places has failed, or that the newest probes got no direct
	// answer.
	Unreachable bool `json:"unreachable,omitempty"`

	// Outage says that one of the places was down for a time, in which the link was not probed. Loss
	// leaves that time out. Only a Matrix has it.
	Outage bool `json:"outage,omitempty"`

	// Usual is the range of P50 over the last day, or zero. A Matrix has it between two groups.
	Usual Range `json:"usual,omitzero"`
}

// Loss returns the share of probes whose first ping got no ack, from 0 to 1. Unanswered probes do
// not count, so that a host that fails does not make its group look lossy.
func (c *Cell) Loss() float64 { return float64(c.Lost) / float64(max(1, c.Samples+c.Lost)) }

// Unusual reports whether P50 is above its usual range.
func (c *Cell) Unusual() bool { return c.Usual.High > 0 && c.P50 > c.Usual.High }

// cellOf summarizes probes in a Cell. epoch is the time of tick 0.
func cellOf(epoch time.Time, probes []probe) (cell Cell) {
	codes := make([]uint8, 0, 64)
	sampled, reached := tick(-1<<31), tick(-1<<31)
	var last uint8
	for _, p := range probes {
		switch {
		case p.result == probelog.First:
			codes = append(codes, p.value)
			if p.at >= sampled {
				sampled, last = p.at, p.value
			}
		case p.absent:
			cell.Unanswered++
			continue
		default:
			cell.Lost++
		}
		if p.result <= probelog.Again {
			reached = max(reached, p.at)
		}
		switch p.lostOn {
		case there:
			cell.LostThere++
		case back:
			cell.LostBack++
		}
	}
	since := 0 // probes since the last direct answer
	for _, p := range probes {
		if p.at > reached {
			since++
		}
	}
	cell.Unreachable = since > 0 && since >= min(len(probes), unreachableAfter)
	cell.Samples = len(codes)
	if cell.Samples > 0 {
		slices.Sort(codes)
		cell.P50 = percentile(codes, 50, medianSamples)
		cell.P90 = percentile(codes, 90, p90Samples)
		cell.P99 = percentile(codes, 99, p99Samples)
		cell.Last = probelog.RTT(last)
		cell.LastAt = epoch.Add(time.Duration(sampled) * probelog.Tick)
	}
	return cell
}

func percentile(sorted []uint8, percent, fewest int) time.Duration {
	if len(sorted) < fewest {
		return 0
	}
	return probelog.RTT(sorted[(len(sorted)*percent-1)/100])
}

// bins holds probes that are sorted into numbered bins. All bins share two slices, because a matrix
// has up to a million bins.
type bins struct {
	probes []probe
	ends   []int32 // where each bin ends in probes
}

func (b *bins) bin(i int) []probe {
	if i == 0 {
		return b.probes[:b.ends[0]]
	}
	return b.probes[b.ends[i-1]:b.ends[i]]
}

// sortInto copies the probes in the time range (from, until] into n bins. binOf returns a probe's
// bin, or -1 to leave the probe out.
func (m *Map) sortInto(n int, from, until tick, binOf func(prober, target *source, at tick) int) bins {
	b := bins{ends: make([]int32, n)}
	m.each(from, until, func(prober, target *source, p *probe) {
		if i := binOf(prober, target, p.at); i >= 0 {
			b.ends[i]++
		}
	})
	var total int32
	for i, count := range b.ends {
		b.ends[i] = total // the bin's start; filling the bin moves it to the end
		total += count
	}
	b.probes = make([]probe, total)
	m.each(from, until, func(prober, target *source, p *probe) {
		if i := binOf(prober, target, p.at); i >= 0 {
			b.probes[b.ends[i]] = m.shown(prober, target, p)
			b.ends[i]++
		}
	})
	return b
}

// PairRequest returns the Want of a [Request]. It asks for the probes of one target
// that are younger than age. Together with PairCell it describes one pair of members without a Map.
func PairRequest(target string, age time.Duration) []byte {
	return probelog.Request{Kind: probelog.Sample, Key: uint64(probelog.Hash(target)), MaxAge: age}.Encode()
}

// PairCell adds up the answer to a PairRequest, which has about 150 probes at most. It fails if got
// is not such an answer.
func PairCell(now time.Time, got []byte) (Cell, error) { return PairCellWith(now, got, nil, nil) }

// PairCellWith is like PairCell, but tells failures from loss by the states of the two members, as
// [Map.SetChanges] takes them.
func PairCellWith(now time.Time, got []byte, one, other []Change) (Cell, error) {
	a, err := probelog.DecodeAnswer(probelog.Sample, got)
	var probes []probe
	for _, e := range a.Entries {
		p := newProbe(-ticks(e.Age), e)
		at := now.Add(-e.Age)
		p.absent = !p.answered() && (absent(one, at) || absent(other, at))
		probes = append(probes, p)
	}
	var medians []time.Duration
	for part := range slices.Chunk(probes, 10) {
		medians = append(medians, cellOf(now, part).P50)
	}
	c := cellOf(now, probes)
	c.Usual = rangeOf(medians)
	return c, err
}
