package status

import (
	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

// recordLoop keeps the members that are shown as failed up to date. Some of them are only hidden,
// for flapping or packet loss. These still run, but their changes cause no event.
func (s *Server) recordLoop(records *wait.Latest[*swim.Node]) {
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-records.Ready():
		}
		for _, n := range records.Take() {
			if s.members.showsFailed(n.Name) {
				s.recordHidden((*memberlist.Node)(n))
			}
		}
	}
}

func (m *members) showsFailed(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.byName[name]
	return r != nil && r.last().state == memberlist.StateDead
}

// recordHidden updates the record of a member that is shown as failed but may still run. It stores
// the address, the tags and the cause of a death, and shows a member that has left as left.
func (s *Server) recordHidden(n *memberlist.Node) {
	m := s.describe(n)
	why, known := s.list.Explain(n.Name)
	s.members.mu.Lock()
	if r := s.members.byName[n.Name]; r != nil && r.gone() {
		r.Member = m
		if known && why.State == memberlist.StateDead {
			r.verdict = why
		}
		s.members.version++
	}
	s.members.mu.Unlock()
	if n.State == memberlist.StateLeft {
		s.Forget(n.Name, false)
	}
}
