package pushpull

import (
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

func (e *Exchanger) DialComparison(d swim.Dial) (func(), error) { return e.dialComparison(d) }

func (e *Exchanger) DialPushPull(to swim.Endpoint, join bool) (func(), error) {
	return e.dialPushPull(to, join)
}

func (e *Exchanger) ReportMerger(remote *Remote) { e.reportMerger(remote) }

// RemoteOf returns a table in which each state is a batch of its own.
func RemoteOf(states []wire.NodeState) *Remote {
	remote := new(Remote)
	for _, state := range states {
		remote.nodes = append(remote.nodes, encodedStates{state.Append(nil), 1})
	}
	return remote
}

// Names returns the names in the table.
func (s *Remote) Names() (names []string) {
	s.batches(false, func(states []wire.NodeState) bool {
		for _, n := range states {
			names = append(names, string(n.Name))
		}
		return true
	})
	return names
}
