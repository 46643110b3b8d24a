package reconcile

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// Stale holds the members of which this node has had no sign since it lost touch with its cluster.
type Stale struct {
	p     *swim.Params
	table *table.Table // only read
	rng   *rand.Rand

	outOfTouch bool
	answered   bool      // a member has answered such a ping since all became stale
	synced     time.Time // when the last push/pull that this node began has succeeded
	names      map[string]bool
	pings      []*stalePing          // without an answer, the oldest first
	pingTo     map[string]*stalePing // the same, by the member's name
}

type stalePing struct {
	name string
	seq  uint32
	sent time.Time
}

// maxStalePings bounds the pings without an answer, because their acks must fit into the buffer of a socket.
const maxStalePings = 1024

// Observe makes all members stale when this node loses touch. It reports whether the node has just regained it.
func (s *Stale) Observe(now time.Time, outOfTouch bool) (returned bool) {
	was := s.outOfTouch
	s.outOfTouch = outOfTouch
	if outOfTouch && !was {
		s.markAll()
	}
	returned = was && !outOfTouch
	if returned {
		s.dropLostPings(now)
	}
	return returned
}

// markAll makes all other living members stale.
func (s *Stale) markAll() {
	s.names = map[string]bool{}
	s.answered = false
	for _, m := range s.table.All() {
		if !m.Gone() && m.Name() != s.p.Name {
			s.names[m.Name()] = true
		}
	}
}

// dropLostPings forgets the pings that have timed out. A ping that was lost while this node was out
// of touch says nothing about its member.
func (s *Stale) dropLostPings(now time.Time) {
	for i, ping := range slices.Backward(s.pings) {
		if now.Sub(ping.sent) >= s.p.ProbeTimeout {
			s.takePing(i)
		}
	}
}

// Has reports whether a member is stale.
func (s *Stale) Has(name string) bool { return s.names[name] }

// Len returns the number of stale members.
func (s *Stale) Len() int { return len(s.names) }

// HeardOf follows another node's message that a member is alive. That node may be cut off together with this one.
func (s *Stale) HeardOf(name string) {
	if !s.outOfTouch {
		s.Remove(name)
	}
}

// Remove follows the answer of a member, or its end. A ping to that member stays, because its ack still counts for Answered.
func (s *Stale) Remove(name string) {
	delete(s.names, name)
	if len(s.names) == 0 {
		s.names = nil
		s.pings = nil
		s.pingTo = nil
	}
}

// Ask returns the number for a ping to a stale member, unless an earlier one may still be answered.
func (s *Stale) Ask(now time.Time, name string) (seq uint32, ok bool) {
	ping := s.pingTo[name]
	switch {
	case ping != nil && now.Sub(ping.sent) >= s.p.ProbeTimeout/2:
		ping.sent = now
		return ping.seq, true
	case ping != nil, len(s.pings) == maxStalePings:
		return 0, false
	}
	if s.pingTo == nil {
		s.pingTo = map[string]*stalePing{}
	}
	ping = &stalePing{name: name, seq: s.rng.Uint32(), sent: now}
	s.pings = append(s.pings, ping)
	s.pingTo[name] = ping
	return ping.seq, true
}

// Acked handles an ack that may belong to such a ping.
func (s *Stale) Acked(seq uint32) {
	if i := slices.IndexFunc(s.pings, func(p *stalePing) bool { return p.seq == seq }); i >= 0 {
		s.answered = true
		s.Remove(s.takePing(i))
	}
}

// takePing forgets a ping, and returns the name of its member.
func (s *Stale) takePing(i int) string {
	name := s.pings[i].name
	s.pings = slices.Delete(s.pings, i, i+1)
	delete(s.pingTo, name)
	return name
}

// Answered reports whether these pings work at all.
func (s *Stale) Answered() bool { return s.answered }

// Synced follows a push/pull. The members that it has pinged, and that are still stale, are not alive
// in the list that the other node has sent.
func (s *Stale) Synced(now time.Time) { s.synced = now }

// NextSilent returns, once, such a member that has not answered its ping in time.
func (s *Stale) NextSilent(now time.Time) (name string, ok bool) {
	for !s.outOfTouch && len(s.pings) > 0 {
		if sent := s.pings[0].sent; sent.After(s.synced) || now.Sub(sent) < s.p.ProbeTimeout {
			break
		}
		name = s.takePing(0)
		if s.names[name] {
			return name, true
		}
	}
	return "", false
}
