package serf

import (
	"bytes"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/serf/internal/core"
)

// deliverLoop passes the waiting events to the program. applyEffects starts it if it is not
// running. It ends when no event waits, or at Shutdown.
func (s *Serf) deliverLoop() {
	defer s.callbacks.Leave()
	<-s.created
	for s.ctx.Err() == nil {
		e, ok := s.nextEvent()
		if !ok {
			return
		}
		if e.Kind == core.KindUser && s.conf.NoReplay && s.snapshot != nil {
			s.snapshot.Await(e.User.LTime, read(s, (*core.Core).Times).Event)
		}
		s.deliver(s.newEvent(e))
	}
}

func (s *Serf) nextEvent() (e core.Event, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delivering = s.core.HasEvent()
	if s.delivering {
		e = s.core.NextEvent()
		s.takenAt = time.Now()
	}
	return e, s.delivering
}

func (s *Serf) newEvent(e core.Event) Event {
	switch e.Kind {
	case core.KindUser:
		return UserEvent{LamportTime(e.User.LTime), string(e.User.Name), bytes.Clone(e.User.Payload), e.User.Coalesce}
	case core.KindQuery:
		return s.newQuery(e.Request)
	}
	return MemberEvent{EventType(e.Kind), newMembers(e.Members)}
}

func (s *Serf) deliver(e Event) {
	if m, ok := e.(MemberEvent); ok && s.conf.OnMemberEvent != nil {
		s.conf.OnMemberEvent(m)
	}
	if u, ok := e.(UserEvent); ok && s.conf.OnUserEvent != nil {
		s.conf.OnUserEvent(u)
	}
	if s.conf.EventCh != nil && s.ctx.Err() == nil {
		select {
		case s.conf.EventCh <- e:
		case <-s.ctx.Done():
		}
	}
}

// stalledAfter is how long the program may take for one event before a warning is logged.
const stalledAfter = 10 * time.Second

func (s *Serf) reportStall() {
	s.mu.Lock()
	busy := s.delivering
	took := time.Since(s.takenAt)
	s.mu.Unlock()
	if busy && took >= stalledAfter {
		s.log.Write(logs.SerfStalled, took)
	}
}
