package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/serf/internal/message"
)

// among returns a node with the default depth of queues, and with that many members, named by their numbers.
func among(members int) *story {
	s := newStory()
	s.p.MaxQueueDepth = 4096
	for i := 1; i < members; i++ {
		s.do("join", fmt.Sprint(i), 0)
	}
	s.Take()
	return s
}

// send offers events of 55 bytes at that rate, and returns how many were taken. The first
// forwarding queues take all that waits.
func (s *story) send(perSecond int, lasts time.Duration, queues int) (taken int) {
	for end := s.now.Add(lasts); s.now.Before(end); s.now = s.now.Add(time.Second / time.Duration(perSecond)) {
		if s.SendEvent(s.now, message.Event{Name: []byte("deploy"), Payload: make([]byte, 16)}) {
			taken++
		}
		for queue := range queues {
			s.TakeForwarded(s.now, queue, 1, messageOverhead, 1<<20)
		}
		s.ForwardAcks([]uint32{1})
		for s.HasEvent() {
			s.NextEvent()
		}
	}
	return taken
}

func TestFloodLastsWhileRoundsAreTooFew(t *testing.T) {
	s := among(100)
	for _, step := range []struct {
		perSecond int
		lasts     time.Duration
		flood     bool
	}{{30, time.Minute, false}, {1000, 100 * time.Millisecond, true}, {40, 10 * time.Second, true}, {10, 5 * time.Second, false}} {
		s.send(step.perSecond, step.lasts, transmit.ForwardQueues)
		if s.now.Before(s.gossip.flood.ends) != step.flood {
			t.Errorf("%+v: the opposite", step)
		}
	}
}

func TestSenderIsToldBeyondTheStatedRate(t *testing.T) {
	s := among(100)
	if taken := s.send(2000, 5*time.Second, transmit.ForwardQueues); taken != 10_000 {
		t.Errorf("at the stated rate, %d events were taken", taken)
	}
	if taken, most := s.send(10_000, 2*time.Second, transmit.ForwardQueues), 2*2100+s.p.MaxQueueDepth; taken > most || taken < most-500 {
		t.Errorf("beyond it, %d events were taken, want about %d", taken, most)
	}
	if drops := s.Take().Drops; len(drops) > 0 {
		t.Errorf("drops = %+v, want none, because the sender gets an error instead", drops)
	}
}

func TestForwardingQueueThatStandsStillCountsItsLosses(t *testing.T) {
	s := among(100)
	s.send(1000, 5*time.Second, transmit.ForwardQueues-1)
	if drops := s.Take().Drops; len(drops) != 1 || drops[0].Reason != QueueFull || drops[0].Count != 5000-s.p.MaxQueueDepth {
		t.Errorf("drops = %+v, want one of %d events for QueueFull", drops, 5000-s.p.MaxQueueDepth)
	}
}

func TestForwardingQueueThatStandsStillEndsAfterTheFlood(t *testing.T) {
	s := among(100)
	s.send(1000, time.Second, transmit.ForwardQueues-1)
	s.do("wait", "", 120)
	if drops := s.Take().Drops; len(drops) != 1 || drops[0].Count != 1000 || s.Backlog().ForwardBytes != [transmit.ForwardQueues]int{} {
		t.Errorf("drops = %+v, backlog = %+v; want one drop of 1000 events, and empty forwarding queues", drops, s.Backlog())
	}
}

func TestRoundsCarryEventsOnlyIfMostForwardingQueuesDoNot(t *testing.T) {
	for queues, want := range map[int]bool{transmit.ForwardQueues / 2: true, transmit.ForwardQueues/2 + 1: false} {
		s := among(100)
		s.send(1000, time.Second, queues)
		s.send(1000, time.Millisecond, 0)
		if got := s.Broadcasts(s.now, messageOverhead, s.p.PacketSize); len(got) > 0 != want {
			t.Errorf("with %d forwarding queues, a round has %d events", queues, len(got))
		}
	}
}

func TestEventsThatCanNoLongerComeAreCounted(t *testing.T) {
	s := among(2)
	s.p.MaxQueueDepth = 1 << 20
	for ltime := uint64(1000); ltime < 3000; ltime++ {
		if ltime < 1100 || ltime >= 1107 {
			s.do("event", "e", ltime)
		}
	}
	s.do("wait", "", 600)
	if drops := s.Take().Drops; len(drops) != 1 || drops[0].Reason != Missed || drops[0].Count != 7 {
		t.Errorf("drops = %+v, want one of 7 events for Missed", drops)
	}
}

func TestMissedEventsCountFromTheJoin(t *testing.T) {
	for name, test := range map[string]struct{ own, joined, resumes, want uint64 }{
		"cut off during a burst":   {joined: 10, resumes: 5010, want: 5000},
		"an event before the join": {own: 1, joined: 100_000, resumes: 100_000},
	} {
		s := among(2)
		if test.own > 0 {
			s.do("event", "e", test.own)
		}
		s.Merge(s.now, NewMerge(&message.State{EventLTime: test.joined}, true))
		for i := range uint64(DefaultBuffer) + 2*test.own {
			s.do("event", "e", test.resumes+i)
		}
		s.do("wait", "", 600)
		var missed uint64
		for _, d := range s.Take().Drops {
			if d.Reason == Missed {
				missed += uint64(d.Count)
			}
		}
		if missed != test.want {
			t.Errorf("%s: %d are missed, want %d", name, missed, test.want)
		}
	}
}

func TestRemindersComeEarlyOnlyWhileTheyHelp(t *testing.T) {
	for name, test := range map[string]struct {
		answers map[time.Duration][]string
		want    string // when member 3 is reminded
	}{
		"all answer":      {map[time.Duration][]string{0: {"1", "2", "3", "4"}}, "[]"},
		"few answer":      {map[time.Duration][]string{0: {"1"}}, "[1s 2s 3s 4s]"},
		"some are silent": {map[time.Duration][]string{0: {"1", "2"}}, "[200ms 300ms 1s 4s]"},
		"answers are lost": {map[time.Duration][]string{0: {"1", "2"}, 200 * time.Millisecond: {"4"}},
			"[200ms 300ms 400ms 500ms 600ms 700ms 800ms 900ms 1s 2s 3s 4s]"},
	} {
		s := among(5)
		began, reminded := s.now, []time.Duration{}
		id, _ := s.SendQuery(s.now, message.Query{Timeout: 10 * time.Second}, []string{"1", "2", "3", "4"})
		for ; len(s.open) > 0; s.now = s.Deadline() {
			s.Expire(s.now)
			for _, p := range s.Take().Packets {
				if p.To.Name == "3" {
					reminded = append(reminded, s.now.Sub(began))
				}
			}
			for _, from := range test.answers[s.now.Sub(began)] {
				s.HandleMessage(s.now, (&message.Response{LTime: id.LTime, ID: id.ID, From: from}).Encode())
			}
		}
		if fmt.Sprint(reminded) != test.want {
			t.Errorf("%s: %v, want %s", name, reminded, test.want)
		}
	}
}
