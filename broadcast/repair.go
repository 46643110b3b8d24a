package broadcast

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist"
)

const (
	// askAfter is how long a gap may be due to a message that has overtaken a batch.
	askAfter = 500 * time.Millisecond

	// A node sends maxRequests in a tick. Each names maxAskedGaps of one sender, so that all senders get their turn.
	maxRequests  = 8
	maxAskedGaps = 32

	// While no answer helps, one request in tcpShare uses TCP, because UDP may be blocked.
	tcpShare = 4

	// If only its sender has a message, all members lack it at once. About senderDials of them ask the
	// sender over TCP, and the rest get the message from these.
	senderDials = 8

	// An answer has maxAnswer packets. All answers together have one in each answerInterval, or answerBurst at once.
	maxAnswer      = 32
	answerInterval = 2 * time.Millisecond
	answerBurst    = 256
)

// source is where a request goes.
type source struct {
	node    *memberlist.Node
	overTCP bool
}

// sendRequests asks for the gaps.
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
		// A random peer usually has the message, and spreads the load. But perhaps only its sender or one member has it.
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

// overdue returns the oldest gaps that are worth a request.
func (s *series) overdue(now time.Time) (spans []span) {
	for _, g := range s.gaps {
		if now.Sub(g.noticed) >= askAfter && len(spans) < maxAskedGaps {
			spans = append(spans, span{sender: s.sender, after: g.after, last: g.last})
		}
	}
	return spans
}

// handleRequest answers at the address in the member list, so a forged request cannot aim at another host.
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

// packAnswer returns up to maxAnswer packets with the first records.
func packAnswer(now time.Time, records []*record, room int) (packets [][]byte) {
	for len(records) > 0 && len(packets) < maxAnswer {
		packet, n := pack(now, records, room)
		packets = append(packets, packet)
		records = records[n:]
	}
	return packets
}

// answer returns copies of the requested messages, up to about room bytes. They have no hops, which marks a repair.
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
				break // its age tells the member that the rest is not for it either
			}
			r = s.get(now, r.sender, r.previous)
		}
	}
	return records
}
