package broadcast

import "time"

// numbering makes the records of this node. Each points to the last message before it, so a receiver can tell that it
// lacks that one. After the last message, marks and greetings do the same for members with this package's first
// release, which read no digests.
type numbering struct {
	sender
	records  uint64
	last     uint64 // the number of the last message
	lastSent time.Time
	marks    int // since then
}

// markTimes are the times of the marks after a message. The late ones are for a member that takes no packets without
// being declared dead. Otherwise it gets a mark when it joins again.
var markTimes = [...]time.Duration{2 * time.Second, 12 * time.Second, 38 * time.Second, 2 * time.Minute, 10 * time.Minute, time.Hour}

func (n *numbering) next(now time.Time, kind, hops uint8) *record {
	n.records++
	r := &record{sender: n.sender, kind: kind, hops: hops, number: n.records, previous: n.last, made: now}
	if n.last > 0 {
		r.previousAge = now.Sub(n.lastSent)
	}
	return r
}

func (n *numbering) message(now time.Time, payload []byte) *record {
	r := n.next(now, kindMessage, maxHops)
	r.payload = payload
	n.last = r.number
	n.lastSent = now
	n.marks = 0
	return r
}

// markDue returns when the next mark is due, if there is one.
func (n *numbering) markDue() (time.Time, bool) {
	if n.last == 0 || n.marks == len(markTimes) {
		return time.Time{}, false
	}
	return n.lastSent.Add(markTimes[n.marks]), true
}

func (n *numbering) mark(now time.Time) *record {
	n.marks++
	return n.next(now, kindMark, maxHops)
}

// greeting returns a mark for one member that has joined. It takes no number, because the others do not get it.
func (n *numbering) greeting(now time.Time) *record {
	r := n.next(now, kindMark, 0)
	n.records--
	return r
}
