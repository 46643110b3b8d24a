package core

import (
	"testing"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node of another cluster may have the same name as a member.
func TestPingForAnotherNodeCausesAWarningOnlyIfAMemberSentIt(t *testing.T) {
	for name, row := range map[string]struct {
		sender          string
		host            byte
		port            uint16
		warnings, drops int
	}{
		"a member":                 {"b", 2, 7946, 1, 0},
		"its name at another host": {"b", 3, 7946, 0, 1},
		"its name at another port": {"b", 2, 7947, 0, 1},
		"an unknown name":          {"x", 2, 7946, 0, 1},
	} {
		s, now := loneCore(nil)
		s.handleAlive(now, testkit.Alive("b", 1, 2))
		s.RefusePing("", &wire.Ping{
			Node:       []byte("other"),
			SourceNode: []byte(row.sender),
			SourceAddr: []byte{10, 0, 0, row.host},
			SourcePort: row.port,
		})
		var fx swim.Effects
		take(s, &fx)
		warnings := countTraces(&fx, swim.TraceOtherNode)
		drops := countTraces(&fx, swim.TraceDropped)
		if warnings != row.warnings || drops != row.drops {
			t.Errorf("%s: %d warnings and %d silent drops, want %d and %d", name, warnings, drops, row.warnings, row.drops)
		}
	}
}
