package core

import (
	"strings"
	"testing"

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
