package core

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// The compiler does not notice a type of message that only one of the two switches has.
func TestDecodeAndHandleKnowTheSameTypes(t *testing.T) {
	for kind := range 256 {
		var unknown swim.UnknownType
		decoded := !errors.As(new(swim.Message).Decode(wire.Type(kind), nil), &unknown)
		s, now := loneCore(nil)
		s.Handle(now, &swim.Message{Type: wire.Type(kind)})
		if handled := !slices.Contains(s.fx.Trace, swim.TraceEvent{Kind: swim.TraceDropped, Reason: reason.Malformed}); handled != decoded {
			t.Errorf("type %d has a case in Message.Decode: %v, in Core.Handle: %v", kind, decoded, handled)
		}
	}
}

// A ping that ends isolation makes the probes restart, so the ack is not the first packet of that
// step.
func TestAckThatEndsIsolationHasTheSealingOfItsPing(t *testing.T) {
	s, now := crowdedCore(3, nil)
	for _, m := range s.table.All()[1:] {
		if detailsOf(m).probe == nil {
			s.startProbe(now, m)
		}
	}
	s.fx.Reset()
	makeIsolated(s, now, time.Second)
	s.Handle(now, &swim.Message{Type: wire.TypePing, Sealing: swim.SealOld, Ping: wire.Ping{SeqNo: 1}})
	if len(s.fx.Datagrams) != 4 {
		t.Fatalf("%d packets, want three pings and the ack", len(s.fx.Datagrams))
	}
	for _, d := range s.fx.Datagrams {
		if kind := wire.Type(s.fx.Msgs[d.Lo][0]); (kind == wire.TypeAck) != (d.Sealing == swim.SealOld) {
			t.Errorf("a message of type %d has the sealing %d", kind, d.Sealing)
		}
	}
}
