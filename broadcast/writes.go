package broadcast

import "slices"

// writes has the packets that the transport has not finished.
type writes []write

type write struct {
	to      string
	overTCP bool
	after   uint64 // how many records were pushed before those of the packet; MaxUint64 if it is no batch
}

// maxWrites and maxDials bound the writes to one member, by UDP and by TCP. All members together may have 36 times as many.
const (
	maxWrites = 32
	maxDials  = 4
)

// begin notes a write, unless too many are unfinished.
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

// holds reports whether one of that many first records is unfinished.
func (all writes) holds(records uint64) bool {
	return slices.ContainsFunc(all, func(w write) bool { return w.after < records })
}
