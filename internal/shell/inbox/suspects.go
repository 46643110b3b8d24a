package inbox

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// suspects decides which refutations cause an event. Many programs read the list after each event,
// and keep only the members whose State is alive. Such a program drops a suspect, and needs an
// event to add it again. So a refutation causes NotifyUpdate if the program has read the list
// during the suspicion, and an event may have caused that read. With Settings.HideSuspicions the
// program sees no suspect, and needs no such event.
type suspects struct {
	byName map[string]suspect

	events, reads uint64    // numbers of events and of reads of the list so far
	lastEvent     time.Time // when the last event was published
	readsAtEvent  uint64    // value of reads at lastEvent
}

// suspect is a snapshot of the counters in suspects, taken when the list began to show a member as
// suspect.
type suspect struct {
	events, reads uint64
	woken         bool // the program may still read the list because of an earlier event
}

// For reactionTime after an event, every read of the list is assumed to be caused by it, as is the
// first read however late it comes. The value suits a program that debounces by 5 s: if an event
// arrives during that wait, it reads a second time, up to 10 s later.
const reactionTime = 10 * time.Second

func (s *suspects) recordEvent() {
	s.events++
	s.lastEvent = time.Now()
	s.readsAtEvent = s.reads
}

// record updates s for a notice that is being published.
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
		s.reads++ // the event itself shows the suspect to the program
	}
	s.recordEvent()
}

// needsEvent reports whether n is a refutation for which the program must get an event.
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
