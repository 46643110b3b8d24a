package core

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// loggingCore knows members from "m2" on, at 10.0.0.2 and so on.
func loggingCore(members int) (*Core, time.Time) {
	s, now := loneCore(func(p *swim.Params) { p.ProbeHistory, p.Wires, p.PushPullInterval = 6*time.Hour, 0, 0 })
	for i := 2; i <= members; i++ {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 1, byte(i)))
	}
	return s, now
}

// pingBy handles a ping in the name of a member, from a host, and returns the ack.
func pingBy(s *Core, now time.Time, member, host byte, want []byte) (ack wire.Ack) {
	s.fx.Reset()
	s.Handle(now, &swim.Message{Type: wire.TypePing, From: swim.Endpoint{Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), 7946)},
		Ping: wire.Ping{SeqNo: 1 << 31, SourceAddr: []byte{10, 0, 0, member}, SourcePort: 7946, SourceNode: fmt.Append(nil, "m", member), Want: want}})
	ack.Decode(s.fx.Msgs[0][1:])
	return ack
}

func TestSixHoursOfProbesFitInto350KB(t *testing.T) {
	for _, members := range []int{10, 1000} {
		s, now := loggingCore(members)
		for end := now.Add(7 * time.Hour); now.Before(end); {
			now = s.NextDeadline()
			s.Expire(now)
			for seq := range s.awaited {
				s.Handle(now, &swim.Message{Type: wire.TypeAck, Received: now, Ack: wire.Ack{SeqNo: seq}})
				pingBy(s, now, 2, 2, nil)
			}
		}
		ack := pingBy(s, now, 2, 2, probelog.Request{Kind: probelog.Sample, MaxAge: time.Hour}.Encode())
		a, err := probelog.DecodeAnswer(probelog.Sample, ack.Got)
		if size := s.log.Size(); err != nil || size > 350_000 || a.Reach.Round(time.Minute) != 6*time.Hour {
			t.Errorf("%d members: %d bytes for %v, %v", members, size, a.Reach, err)
		}
		if n := len(s.fx.Msgs[0]); n > s.p.PacketRoom || n < s.p.PacketRoom-20 {
			t.Errorf("a full answer has %d bytes of %d", n, s.p.PacketRoom)
		}
	}
}

func TestProbeLogIsNoAmplifier(t *testing.T) {
	s, now := loggingCore(10)
	want := probelog.Request{Kind: probelog.Tail, MaxAge: time.Hour}.Encode()
	if pingBy(s, now, 2, 99, want).Got != nil || pingBy(s, now, 99, 99, want).Got != nil {
		t.Error("a forged ping or a non-member gets the log")
	}
	answers := map[byte]int{}
	for i := range 10_000 {
		now = now.Add(time.Millisecond)
		if member := byte(2 + i%9); pingBy(s, now, member, member, want).Got != nil {
			answers[member]++
		}
	}
	if len(answers) != maxCollectors || answers[2] != answerBurst+9 {
		t.Errorf("answers in 10 s, by member: %v", answers)
	}
	if pingBy(s, now.Add(5*time.Second), 9, 9, want).Got == nil {
		t.Error("idle collectors keep their places")
	}
}

func TestFloodOfPingsDoesNotFillTheLog(t *testing.T) {
	s, now := loggingCore(10)
	before := s.log.Next()
	for i := range 10_000 {
		pingBy(s, now.Add(time.Duration(i)*time.Millisecond), byte(2+i%9), byte(2+i%9), nil)
	}
	if n := s.log.Next() - before; n != receivedBurst+19 {
		t.Errorf("%d records in 10 s", n)
	}
}

func TestLogRequestsCarryTheViewHashAndTheReportOfBlockedTCP(t *testing.T) {
	for _, kind := range []probelog.Kind{probelog.Settings, probelog.NoStream} {
		s, now := loggingCore(2)
		ack := pingBy(s, now, 2, 2, probelog.Request{Kind: kind}.Encode())
		hash := strings.Contains(string(ack.Got), fmt.Sprintf("%016x", s.ViewHash()))
		if blocked := countTraces(s.fx, swim.TraceNoStream) > 0; hash != (kind == probelog.Settings) || blocked == hash {
			t.Errorf("kind %v: %q, blocked %v", kind, ack.Got, blocked)
		}
	}
}
