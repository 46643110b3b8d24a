package core

import (
	"slices"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestPingCarriesALossReportOnlyIfItFits(t *testing.T) {
	s, _ := loggingCore(2)
	for length, fits := range map[int]bool{1: true, s.p.PacketRoom: false} {
		s.fx.Reset()
		r := wire.LossReport{Node: "m2", By: strings.Repeat("x", length), Percent: 80}
		var got wire.Ping
		got.Decode(s.appendReport(wire.Ping{SeqNo: 1}, s.table.Named("m2"), r)[1:])
		if string(got.Node) != "m2" || (len(got.Loss) > 0) != fits {
			t.Errorf("a name of %d bytes: a ping for %q with a report of %d bytes", length, got.Node, len(got.Loss))
		}
	}
}

func TestLossReportFromOrAboutANonMemberIsACountedDrop(t *testing.T) {
	for r, dropped := range map[wire.LossReport]bool{
		{Node: "m3", By: "m2", Percent: 80}:    false,
		{Node: "m3", By: "other", Percent: 80}: true,
		{Node: "other", By: "m2", Percent: 80}: true,
	} {
		s, now := loggingCore(3)
		pingBy(s, now, 3, 3, nil)
		ping := wire.Ping{SourceAddr: []byte{10, 0, 0, 2}, SourcePort: 7946, SourceNode: []byte(r.By), Loss: r.Encode()}
		s.Handle(now, &swim.Message{Type: wire.TypePing, Ping: ping})
		counted := slices.Contains(s.fx.Trace, swim.TraceEvent{Kind: swim.TraceDropped, Reason: reason.UnknownParties})
		if counted != dropped || (s.loss.Len() == 0) != dropped {
			t.Errorf("%+v: counted %v, and %d checks have begun", r, counted, s.loss.Len())
		}
	}
}
