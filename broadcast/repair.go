package broadcast

// A node can lose every copy of a message. It then repairs the loss in four steps:
//
//   - Notice. Each record names its sender's previous message (numbering.go), and digests name each
//     sender's newest message (digest.go). If this node lacks a named message, the history opens a
//     gap (history.go).
//   - Ask. Once the gap is askAfter old, sendRequests asks for it in each tick, trying different
//     members, and sometimes TCP.
//   - Answer. Every member stores all senders' messages for keepTime, up to keepBytes (store.go),
//     so any member can answer in handleRequest. The answer fills the gap.
//   - Give up. If the gap is still open after repairTime, or a limit is reached first, the program
//     gets a call of Missed.
//
// If a message has reached no other member, its sender repeats it (resend.go, offer.go).

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist"
)

const (
	// askAfter is how long a message must be missing before this node asks for it. Until then, a
	// later message may just have overtaken it.
	askAfter = 500 * time.Millisecond

	// A node sends at most maxRequests requests for lost messages per tickInterval. It asks for at
	// most maxAskedGaps ranges of each sender, so that one sender cannot crowd out the others.
	maxRequests  = 8
	maxAskedGaps = 32

	// While requests for a lost message fail, one in tcpShare uses TCP, because UDP may be blocked.
	tcpShare = 4

	// senderDials is about how many members ask a message's sender for it over TCP. All members may
	// lack it at once, and must not all dial. The rest get it from those few.
	senderDials = 8

	// An answer has at most maxAnswer packets. All answers together are limited to one packet per
	// answerInterval, with bursts of answerBurst packets.
	maxAnswer      = 32
	answerInterval = 2 * time.Millisecond
	answerBurst    = 256
)

// source is the member that a request is sent to, and the transport.
type source struct {
	node    *memberlist.Node
	overTCP bool
}

// sendRequests asks other members for the messages that have been missing for askAfter.
func (c *core) sendRequests(now time.Time) {
	if len(c.history.incomplete) == 0 || len(c.peers) == 0 {
		return
	}
	anyPeer := c.peers[c.random(len(c.peers))].node
	wanted := map[source][]span{}
	for _, s := range c.history.incomplete {
		spans := s.overdue(now)
		if len(spans) == 0 {
			continue
		}
		from := source{anyPeer, s.requests%tcpShare == tcpShare-1}
		// Ask in turn a random peer (""), the sender, and the member that reported the message. A
		// random peer spreads the load, but sometimes only one of the other two has the message.
		candidates := [...]string{"", s.name, s.reportedBy}
		if from.overTCP && c.random(max(1, len(c.roster.running))) >= senderDials {
			candidates = [...]string{"", "", s.reportedBy}
		}
		if n := c.roster.find(now, candidates[s.requests%len(candidates)]); n != nil && len(wanted) < maxRequests-2 {
			from.node = n
		}
		wanted[from] = append(wanted[from], spans...)
		s.asked = s.requests
		s.requests++
	}
	for from, spans := range wanted {
		for i := 0; len(spans) > 0 && i < maxRequests/len(wanted); i++ {
			request := c.newControl(now, verbRequest, from.overTCP)
			spans = spans[request.fill(spans, c.room):]
			c.emit(from.node, from.overTCP, request.packet())
		}
	}
}

// overdue returns up to maxAskedGaps ranges of messages that have been missing for askAfter.
func (s *series) overdue(now time.Time) (spans []span) {
	for _, g := range s.gaps {
		if now.Sub(g.noticed) >= askAfter && len(spans) < maxAskedGaps {
			spans = append(spans, span{sender: s.sender, after: g.after, last: g.last})
		}
	}
	return spans
}

// handleRequest sends the requested messages from the store. The answer goes to the address in the
// member list, so a forged request cannot direct traffic at another host.
func (c *core) handleRequest(now time.Time, request *control) {
	to := c.roster.find(now, request.name)
	if to == nil || !c.answers.Allows(now, answerBurst*answerInterval) {
		c.stats.NotAnswered++
		return
	}
	packets := packAnswer(now, c.store.answer(now, request, maxAnswer*c.room), c.room)
	if len(packets) == 0 {
		return
	}
	c.answers.Spend(time.Duration(len(packets)) * answerInterval)
	if request.overTCP {
		for i := 1; i < len(packets); i++ {
			packets[i] = packets[i][len(magic):]
		}
		packets = [][]byte{slices.Concat(packets...)}
	}
	c.emit(to, request.overTCP, packets...)
}

// packAnswer packs the first records into at most maxAnswer packets.
func packAnswer(now time.Time, records []*record, room int) (packets [][]byte) {
	for len(records) > 0 && len(packets) < maxAnswer {
		packet, n := pack(now, records, room)
		packets = append(packets, packet)
		records = records[n:]
	}
	return packets
}

// answer returns copies of the requested messages, up to about room bytes. Their hop count is 0,
// which tells the receiver that they were resent on request.
func (s *store) answer(now time.Time, request *control, room int) (records []*record) {
	created := now.Add(-request.uptime)
	for _, wanted := range request.spans {
		r := s.get(now, wanted.sender, wanted.last)
		for r != nil && r.number > wanted.after && room > 0 {
			repair := *r
			repair.hops = 0
			records = append(records, &repair)
			room -= r.size()
			if r.made.Before(created) {
				break // r predates the requester's Create, so it needs no older message
			}
			r = s.get(now, r.sender, r.previous)
		}
	}
	return records
}
