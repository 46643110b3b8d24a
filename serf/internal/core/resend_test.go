package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/serf/internal/message"
)

func TestEventsAreResentWhileAMemberIsSuspect(t *testing.T) {
	for name, test := range map[string]struct {
		members, events int
		age             time.Duration
		later           uint64 // events of other members
		before, after   int    // packets with the earlier events, and with one more event
	}{
		"once to each other member": {members: 5, events: 2, before: 2 * 3, after: 3},
		"only the last ones":        {members: 5, events: resendBurst + 5, before: resendBurst * 3},
		"not after a long time":     {members: 5, events: 2, age: resendAge + 1, after: 3},
		"not after many others":     {members: 5, events: 2, later: DefaultBuffer, after: 3},
		"not in a large cluster":    {members: swim.FewMembers + 1, events: 2},
	} {
		s := newStory()
		s.p.MaxQueueDepth = 100
		s.HandleRecord(s.now, &Node{Name: "self"})
		for i := 1; i < test.members; i++ {
			s.do("join", fmt.Sprint("n", i), 0)
			s.HandleRecord(s.now, &Node{Name: fmt.Sprint("n", i)})
		}
		for range test.events {
			s.SendEvent(s.now, message.Event{Name: []byte("e")})
		}
		if test.later > 0 {
			s.do("event", "other", test.later)
		}
		if sent := s.Take().Packets; len(sent) > 0 {
			t.Errorf("%s: %d packets without a suspect", name, len(sent))
		}
		s.now = s.now.Add(test.age)
		s.HandleRecord(s.now, &Node{Name: "n1", State: swim.Suspect})
		before := len(s.Take().Packets)
		s.SendEvent(s.now, message.Event{Name: []byte("e")})
		if after := len(s.Take().Packets); before != test.before || after != test.after {
			t.Errorf("%s: %d and %d packets, want %d and %d", name, before, after, test.before, test.after)
		}
	}
}

func TestEventThatTheLimitDelaysIsResentLater(t *testing.T) {
	s := newStory()
	s.p.MaxQueueDepth = 100
	s.HandleRecord(s.now, &Node{Name: "alive"})
	s.HandleRecord(s.now, &Node{Name: "suspect", State: swim.Suspect})
	for range resendBurst + 2 {
		s.SendEvent(s.now, message.Event{Name: []byte("e")})
	}
	for pauses, want := range []int{resendBurst, 1, 1, 0} {
		s.Expire(s.now.Add(time.Duration(pauses) * resendPause))
		if sent := len(s.Take().Packets); sent != want {
			t.Errorf("after %d pauses: %d packets, want %d", pauses, sent, want)
		}
	}
}
