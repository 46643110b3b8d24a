package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestAckTimeoutStaysBetweenFloorAndProbeTimeout(t *testing.T) {
	s := New(swim.Params{Name: "me", ProbeTimeout: 500 * time.Millisecond, AwarenessMax: 8}, nil)
	m := &member{}
	check := func(what string, want time.Duration) {
		t.Helper()
		if got := s.ackTimeout(m); got != want {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	check("never measured", 500*time.Millisecond)
	m.RTT.Mean = 1000
	check("fast", 100*time.Millisecond)
	m.RTT = table.RoundTrip{Mean: 150_000, Deviation: 10_000}
	check("slow", 190*time.Millisecond)
	s.health.Adjust(1)
	check("slow, and we are unwell", 380*time.Millisecond)
	s.health.Adjust(6)
	check("and never more than ProbeTimeout", 500*time.Millisecond)
	s.health.Adjust(-7)
	s.p.Off = swim.MechAdaptiveTimeout
	check("switched off", 500*time.Millisecond)
}

// When the path to a member becomes slower, this node asks for indirect pings once, and then waits
// longer.
func TestLateAcksMakeTheAckTimeoutLonger(t *testing.T) {
	s, now := loneCore(nil)
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	b := s.table.Named("b")
	b.RTT.Observe(time.Millisecond)
	s.startProbe(now, b)
	seq := s.LastPing()
	now = now.Add(300 * time.Millisecond)
	s.Expire(now) // the second ping
	s.Expire(now) // the indirect pings
	if !detailsOf(b).probe.indirect {
		t.Fatal("the ack is not late")
	}
	from := b.Endpoint()
	s.handleAck(now, &swim.Message{Received: now, From: from, Ack: wire.Ack{SeqNo: seq}})
	if got := s.ackTimeout(b); got < 300*time.Millisecond {
		t.Errorf("an ack took 300 ms, and the next one may take %v", got)
	}
}
