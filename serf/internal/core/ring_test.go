package core

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/serf/internal/message"
)

// flooded returns a node in a flood, whose forwarding queues are empty.
func flooded() *story {
	s := among(100)
	s.send(1000, time.Second, transmit.ForwardQueues)
	return s
}

// ringPacket sends events with these names, and returns the names in the next packet of the ring.
func (s *story) ringPacket(seq uint32, send ...string) (names []string) {
	for _, name := range send {
		s.SendEvent(s.now, message.Event{Name: []byte(name)})
	}
	for _, msg := range slices.Backward(s.TakeForwarded(s.now, transmit.Ring, seq, messageOverhead, s.p.PacketSize)) {
		var e message.Event
		if err := e.Decode(msg); err != nil {
			panic(err)
		}
		names = append(names, string(e.Name))
	}
	return names
}

func TestRingSendsAgainWhatIsLost(t *testing.T) {
	for want, acks := range map[string][]uint32{
		"[a b c new]": {4}, // only the empty packet has arrived
		"[b new]":     {3, 1},
		"[new]":       {3, 2, 1, 99},
	} {
		s := flooded()
		for i, name := range []string{"a", "b", "c"} {
			s.ringPacket(uint32(1+i), name)
		}
		s.ringPacket(4)
		s.ForwardAcks(acks)
		if got := fmt.Sprint(s.ringPacket(5, "new")); got != want {
			t.Errorf("after the acks %v: %s, want %s", acks, got, want)
		}
		asks := s.Backlog().ForwardBytes[transmit.Ring] > 0
		s.ForwardAcks([]uint32{5})
		if !asks || s.Backlog().ForwardBytes[transmit.Ring] != 0 {
			t.Errorf("asks for a packet before the last ack: %v; after it: %v", asks, s.Backlog())
		}
	}
}

func TestRingTakesEventsWhileItsMemberIsSilent(t *testing.T) {
	s := flooded()
	s.ringPacket(1, "a")
	s.now = s.now.Add(5 * time.Second)
	s.SendEvent(s.now, message.Event{Name: []byte("b")})
	for len(s.Broadcasts(s.now, messageOverhead, s.p.PacketSize)) > 0 { // the rounds reach nobody
	}
	if got := fmt.Sprint(s.ringPacket(2)); got != "[b]" {
		t.Errorf("events in the packet = %s, want [b]", got)
	}
}

func TestRingCountsWhatItGivesUp(t *testing.T) {
	s := flooded()
	s.p.MaxQueueDepth = 64
	const events = 1000
	for i := range uint32(events) {
		s.HandleMessage(s.now, (&message.Event{LTime: uint64(2000 + i), Name: []byte("e")}).Encode())
		s.now = s.now.Add(time.Millisecond)
		for queue := range transmit.ForwardQueues {
			s.TakeForwarded(s.now, queue, 2+i, messageOverhead, 1)
		}
	}
	if f := &s.gossip.flood; len(f.ring.packets) > maxRingPackets || len(f.forwardQueues[transmit.Ring]) > ringFactor*64 {
		t.Errorf("%d packets and %d events are kept", len(f.ring.packets), len(f.forwardQueues[transmit.Ring]))
	}
	s.do("wait", "", 180)
	if drops := s.Take().Drops; len(drops) == 0 || drops[0].Reason != QueueFull || drops[0].Count != events {
		t.Errorf("drops = %+v, want first one of %d events for QueueFull", drops, events)
	}
	if s.Backlog() != (transmit.Backlog{Empty: true}) {
		t.Errorf("backlog = %+v, want it empty", s.Backlog())
	}
}

func TestEventOfAPushPullIsPassedOnWhenGossipBringsIt(t *testing.T) {
	s, e := among(3), message.Event{LTime: 5, Name: []byte("e")}
	s.Merge(s.now, NewMerge(&message.State{Events: []message.Slot{{LTime: 5, Events: []message.Event{e}}}}, false))
	for copies, want := range []int{0, 1, 1} {
		if got := s.Stats().EventQueue; got != want {
			t.Errorf("after %d copies by gossip, %d are queued", copies, got)
		}
		s.HandleMessage(s.now, e.Encode())
	}
	if got := len(s.Take().UserEvents); got != 1 {
		t.Errorf("delivered %d times", got)
	}
}
