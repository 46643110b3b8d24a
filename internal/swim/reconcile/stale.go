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
	answered   bool // a member has answered such a ping since all became stale
	names      map[string]bool
	pings      []stalePing // the last one to each of some members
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
		s.names, s.answered = map[string]bool{}, false
		for _, m := range s.table.All() {
			if !m.Gone() && m.Name() != s.p.Name {
				s.names[m.Name()] = true
			}
		}
	}
	returned = was && !outOfTouch
	if returned { // a ping that was lost meanwhile says nothing about its member
		s.pings = slices.DeleteFunc(s.pings, func(p stalePing) bool { return now.Sub(p.sent) >= s.p.ProbeTimeout })
	}
	return returned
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

// Remove follows the answer of a member, or its end.
func (s *Stale) Remove(name string) {
	if !s.names[name] {
		return
	}
	delete(s.names, name)
	s.pings = slices.DeleteFunc(s.pings, func(p stalePing) bool { return p.name == name })
	if len(s.names) == 0 {
		s.names, s.pings = nil, nil
	}
}

// Ask returns the number for a ping to a stale member, unless an earlier one may still be answered.
func (s *Stale) Ask(now time.Time, name string) (seq uint32, ok bool) {
	i := slices.IndexFunc(s.pings, func(p stalePing) bool { return p.name == name })
	switch {
	case i >= 0 && now.Sub(s.pings[i].sent) >= s.p.ProbeTimeout/2:
		s.pings[i].sent = now
		return s.pings[i].seq, true
	case i >= 0, len(s.pings) == maxStalePings:
		return 0, false
	}
	seq = s.rng.Uint32()
	s.pings = append(s.pings, stalePing{name, seq, now})
	return seq, true
}

// Acked handles an ack that may belong to such a ping.
func (s *Stale) Acked(seq uint32) {
	if i := slices.IndexFunc(s.pings, func(p stalePing) bool { return p.seq == seq }); i >= 0 {
		s.answered = true
		s.Remove(s.pings[i].name)
	}
}

// Answered reports whether these pings work at all.
func (s *Stale) Answered() bool { return s.answered }

// NextSilent returns, once, a member that has not answered its ping in time.
func (s *Stale) NextSilent(now time.Time) (name string, ok bool) {
	if s.outOfTouch || len(s.pings) == 0 || now.Sub(s.pings[0].sent) < s.p.ProbeTimeout {
		return "", false
	}
	name, s.pings = s.pings[0].name, s.pings[1:]
	return name, true
}
