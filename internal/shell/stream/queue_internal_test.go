package stream

import (
	"net/netip"
	"testing"
)

// HoldTurn takes the turn of one inbound stream, and never ends it.
func (s *Streams) HoldTurn() { s.limits.admit(arrival{}) }

// fill lets host take all the turns that one host may have, and returns a stream of that host.
func fill(q *streamQueue, host string) arrival {
	in := arrival{source: netip.MustParseAddr(host)}
	for range maxStreamsPerSource {
		q.admit(in)
	}
	return in
}

func TestServedStreamFreesItsPlaceInTheQueue(t *testing.T) {
	var q streamQueue
	in := fill(&q, "192.0.2.1")
	for i := range maxQueued + 1 {
		if serve, exceeded := q.admit(in); serve || exceeded > 0 {
			t.Fatalf("stream %d at an empty queue: served is %v, exceeded limit is %d; want it queued", i, serve, exceeded)
		}
		q.passOn(in.source)
	}
}

func TestTurnSkipsAHostThatIsFull(t *testing.T) {
	var q streamQueue
	full := fill(&q, "192.0.2.1")
	other := fill(&q, "192.0.2.2")
	q.admit(full)
	for turn := range 200 { // passOn visits the hosts in random order
		q.admit(other)
		if next, ok := q.passOn(other.source); !ok || next.source != other.source {
			t.Fatalf("turn %d: passed on is %v, to %v; want it passed on to %v", turn, ok, next.source, other.source)
		}
	}
}
