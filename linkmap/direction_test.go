package linkmap

import (
	"testing"

	"github.com/swimguard/memberlist/internal/probelog"
)

// m0 loses each first ping to m1, and receives a third of the pings of m1. It has no log of m1.
func TestOnlyACutHasADirectionWithoutBothLogs(t *testing.T) {
	for _, tt := range []struct {
		kind      Kind
		sometimes probelog.Result
		want      Direction
	}{
		{Host, probelog.None, Inbound},
		{Host, probelog.Stream, Inbound},
		{Host, probelog.Helper, ""},
		{Host, probelog.Again, ""},
		{Link, probelog.Helper, Inbound},
		{Link, probelog.Again, ""},
	} {
		m := mapOf(inZones(2))
		from, to := m.byName["m0"], m.byName["m1"]
		var probes []observed
		for at := range tick(30) {
			p := probe{at: at, peer: to.hash, result: probelog.None}
			if at%3 == 0 {
				p.result = tt.sometimes
				from.received = append(from.received, probe{at: at, peer: to.hash})
			}
			probes = append(probes, observed{p, from, to, true})
		}
		f := Finding{Kind: tt.kind, Symptom: Lossy, Loss: 1, Where: []Place{to.place()}}
		if tt.kind == Link {
			f.Other = []Place{from.place()}
		}
		if got := m.direction(&f, probes); got != tt.want {
			t.Errorf("the direction for %+v is %q, want %q", tt, got, tt.want)
		}
	}
}
