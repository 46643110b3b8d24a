package inbox

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// suspects decides which refutations are events. Many programs read the list after each event, and keep the members
// whose State is alive. Such a program drops a suspect, and needs an event to take it back. So a refutation is an
// update if the program has read the list during the suspicion, and an event may have caused that read.
// With Settings.HideSuspicions the program sees no suspect, and needs no such event.
type suspects struct {
	byName map[string]suspect

	events, reads uint64    // so far
	lastEvent     time.Time // when it was published
	readsAtEvent  uint64    // reads at that time
}

// suspect is the state of the program when the list began to show a member as suspect.
type suspect struct {
	events, reads uint64
	woken         bool // an earlier event may still cause a read
}

// reactionTime is how long after an event any read counts as its result. The first read counts at any time.
// A worker that debounces by 5 s reads twice if it is woken again meanwhile, the second time up to 10 s after that event.
const reactionTime = 10 * time.Second

func (s *suspects) recordEvent() {
	s.events++
	s.lastEvent = time.Now()
	s.readsAtEvent = s.reads
}

// record records a notice that is published.
func (s *suspects) record(n *swim.Notice) {
	name := n.Node.Name
	if n.Node.State != swim.Suspect {
		delete(s.byName, name)
	} else if _, known := s.byName[name]; !known {
		if s.byName == nil {
			s.byName = map[string]suspect{}
		}
		s.byName[name] = suspect{s.events, s.reads, s.reads == s.readsAtEvent || time.Since(s.lastEvent) < reactionTime}
	}
	if n.Kind == swim.NoticeChanged {
		return
	}
	if n.Node.State == swim.Suspect {
		s.reads++ // the event itself has shown a suspect
	}
	s.recordEvent()
}

// needsEvent reports whether n is a refutation that the program must be told of.
func (s *suspects) needsEvent(n *swim.Notice) bool {
	if n.Kind != swim.NoticeChanged || n.Node.State != swim.Alive {
		return false
	}
	began, ok := s.byName[n.Node.Name]
	if !ok {
		return false
	}
	wasRead := s.reads > began.reads
	hadEvent := began.woken || s.events > began.events
	return wasRead && hadEvent
}

// WithoutSuspicion returns n, or for a suspect a copy that is alive.
func WithoutSuspicion(n *swim.Node) *swim.Node {
	if n.State != swim.Suspect {
		return n
	}
	alive := *n
	alive.State = swim.Alive
	return &alive
}

// shown returns a node as the program sees it.
func (b *Inbox) shown(n *swim.Node) *swim.Node {
	if b.settings.HideSuspicions() {
		return WithoutSuspicion(n)
	}
	return n
}
