package broadcast

import "time"

// numbering creates and numbers this node's records. Each record names the previous message, so a
// receiver notices if it lacks that one.
//
// The last message has no successor to reveal its loss. Digests do that, but members that run this
// package's first release do not read them. So this node also sends marks: records without a
// payload, which only name its last message.
type numbering struct {
	sender
	records  uint64
	last     uint64 // the number of the last message
	lastSent time.Time
	marks    int // marks sent since the last message
}

// markTimes says when, after its last message, a node announces that message's number again. The
// late times serve a member that receives nothing for long but is not declared dead. One that was
// declared dead is told when it rejoins.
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

// markDue returns when to announce the last message's number again, and false if never.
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

// greeting returns a record that tells a newly joined member the number of the last message. The
// record uses up no number itself, because the other members never get it.
func (n *numbering) greeting(now time.Time) *record {
	r := n.next(now, kindMark, 0)
	n.records--
	return r
}
