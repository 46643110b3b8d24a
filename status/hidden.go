package status

import (
	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

// recordLoop follows the members that are shown as failed. A hidden one still runs, and changes without an event.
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

// recordHidden takes the address and the tags of such a member, the cause of its crash, or its leave.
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
