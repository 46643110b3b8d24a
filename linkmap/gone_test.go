package linkmap

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestProbesOfDepartedMembersAgeToo(t *testing.T) {
	for _, state := range []memberlist.NodeStateType{memberlist.StateLeft, memberlist.StateDead} {
		members := inZones(1000)
		members[1].State, members[1].Since = state, start.Add(keptWhole)
		m := mapOf(members)
		s := m.byName["m1"]
		s.row, s.rowRoster = make([]byte, len(m.roster)), m.roster
		for second := range 600 {
			p := probe{at: ticks(time.Duration(1+second) * time.Second), peer: m.byName["m0"].hash}
			s.sent, s.received = append(s.sent, p), append(s.received, p)
		}
		m.Judge(s.Since)
		if len(s.sent) != 600 || len(s.received) != 600 || s.row == nil {
			t.Errorf("%v: only %d and %d recent probes are kept", state, len(s.sent), len(s.received))
		}
		m.Judge(s.Since.Add(2 * keptWhole))
		if room := cap(s.sent) + cap(s.received) + cap(s.row) + cap(s.rowRoster); len(s.sent) == 0 || room > 20 {
			t.Errorf("%v: %d old probes, and room for %d entries", state, len(s.sent), room)
		}
		m.Judge(s.Since.Add(keptThin))
		if s.sent != nil {
			t.Errorf("%v: %d probes after a day", state, len(s.sent))
		}
	}
}
