package broadcast

import "slices"

// writes lists the calls of the transport that have not returned yet.
type writes []write

type write struct {
	to      string
	overTCP bool
	after   uint64 // how many records left the outbox earlier; MaxUint64 if not from there
}

// maxWrites (UDP) and maxDials (TCP) bound the unfinished writes to one member. The bounds for all
// members together are 36 times as high.
const (
	maxWrites = 32
	maxDials  = 4
)

// begin records w and returns true, unless too many writes are unfinished.
func (all *writes) begin(w write) bool {
	var toMember, total int
	for _, other := range *all {
		if other.overTCP != w.overTCP {
			continue
		}
		total++
		if other.to == w.to {
			toMember++
		}
	}
	limit := maxWrites
	if w.overTCP {
		limit = maxDials
	}
	if toMember >= limit || total >= 4*copies*limit {
		return false
	}
	*all = append(*all, w)
	return true
}

func (all *writes) end(w write) {
	i := slices.Index(*all, w)
	*all = slices.Delete(*all, i, i+1)
}

// holds reports whether the transport is still writing one of the outbox's earliest records. The
// argument says how many to consider, counted from the first record ever queued.
func (all writes) holds(records uint64) bool {
	return slices.ContainsFunc(all, func(w write) bool { return w.after < records })
}
