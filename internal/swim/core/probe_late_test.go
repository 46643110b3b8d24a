package core

import (
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestLogWaitsForTheDirectAckAfterAnIndirectOne(t *testing.T) {
	const directAfter = 900 * time.Millisecond
	for _, arrives := range []bool{true, false} {
		s, sent, m := withSlowMember()
		setMayBeSlow(m, true)
		s.startProbe(sent, m)
		p := detailsOf(m).probe
		p.onTimer(s, p.ackDeadline)
		ack := func(from *member, after time.Duration) {
			now := sent.Add(after)
			s.handleAck(now, &swim.Message{Received: now, From: from.Endpoint(), Ack: wire.Ack{SeqNo: p.seq}})
		}
		s.fx.Reset()
		ack(p.indirectPeers[0].member, 200*time.Millisecond)
		ack(p.indirectPeers[1].member, 210*time.Millisecond)
		if detailsOf(m).probe != nil || len(s.fx.Probes) > 0 {
			t.Fatalf("after the indirect acks: probe = %v, logged = %v; want the probe ended, and nothing logged", detailsOf(m).probe, s.fx.Probes)
		}

		s.fx.Reset()
		want := probelog.Ended{Node: m.Name(), Result: probelog.Helper}
		if arrives {
			want = probelog.Ended{Node: m.Name(), Result: probelog.First, RTT: directAfter}
			ack(m, directAfter)
		} else {
			late := s.awaited[p.seq].(*lateAck)
			late.onTimer(s, late.timer.At())
		}
		if !slices.Equal(s.fx.Probes, []probelog.Ended{want}) {
			t.Errorf("logged = %v; want %v", s.fx.Probes, want)
		}
		if s.fx.Empty() {
			t.Error("the effects count as empty, so the shell would not pass the result on")
		}
		if s.awaited[p.seq] != nil {
			t.Error("the ack is still awaited after the probe was logged")
		}
	}
}
