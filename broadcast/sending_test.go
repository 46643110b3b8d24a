package broadcast

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// takeSent empties the sends of c, and returns the numbers of their messages, without adjacent copies.
func takeSent(t *testing.T, c *core) (numbers []uint64) {
	t.Helper()
	for _, s := range c.sends {
		for _, packet := range s.packets {
			for records := packet[len(magic):]; len(records) > 0; {
				r, rest, ok := decode(start, records)
				if !ok {
					t.Fatalf("malformed: %q", records)
				}
				if r.kind == kindMessage {
					numbers = append(numbers, r.number)
				}
				records = rest
			}
		}
	}
	c.sends = nil
	return slices.Compact(numbers)
}

// coreWithLargeMessages has queued n messages, of which no two fit into one packet.
func coreWithLargeMessages(n int) *core {
	c := coreAmong("me", "peer")
	for range n {
		c.send(start, make([]byte, 1000))
	}
	return c
}

func TestWhichMessagesAreRepeated(t *testing.T) {
	for name, row := range map[string]struct {
		messages int
		flushes  bool
		age      time.Duration
		want     []uint64
	}{
		"new":              {messages: 2},
		"new, with Flush":  {messages: 2, flushes: true, want: []uint64{1, 2, 1}},
		"overdue":          {messages: 2, age: resendAfter, want: []uint64{1, 2, 1}},
		"behind a backlog": {messages: 8, age: resendAfter},
		"expired":          {messages: 2, age: keepTime},
	} {
		c := coreWithLargeMessages(row.messages)
		if row.flushes {
			c.expedite()
		}
		for range 3 {
			c.resend(start.Add(row.age))
		}
		if got := takeSent(t, c); !slices.Equal(got, row.want) {
			t.Errorf("%s: repeated %v, want %v", name, got, row.want)
		}
		if waits := c.unconfirmed.hasUpTo(c.own.last); waits != (row.age < keepTime) {
			t.Errorf("%s: waits for a confirmation: %v", name, waits)
		}
	}
}

func TestAnswerOverTCPIsOneWriteAndEndsAtTheMembersCreate(t *testing.T) {
	c, now := coreWithLargeMessages(3), start.Add(10*time.Second)
	c.send(now, make([]byte, 1000))
	all := []span{{sender: c.own.sender, last: c.own.last}}
	c.handleRequest(now, &control{sender: sender{name: "peer"}, overTCP: true, uptime: time.Second, spans: all})
	if len(c.sends) != 1 || len(c.sends[0].packets) != 1 {
		t.Error("the answer does not use exactly one connection")
	}
	if got := takeSent(t, c); !slices.Equal(got, []uint64{4, 3}) {
		t.Errorf("answered %v, want the new message and one from before Create", got)
	}
}

func TestRequestsForManyGapsAreBounded(t *testing.T) {
	var names []string
	for i := range 2 * maxRequests {
		names = append(names, fmt.Sprint("m", i))
	}
	c, now := coreAmong(names...), start.Add(askAfter)
	for _, name := range names[1:] {
		s := c.history.of(sender{name: name})
		for i := range uint64(2 * maxAskedGaps) {
			c.history.learn(start, s, i+1, start)
		}
		if n := len(s.overdue(now)); n != maxAskedGaps {
			t.Fatalf("asks for %d gaps of one sender", n)
		}
	}
	for i := range 3 * tcpShare {
		c.sends = nil
		c.sendRequests(now)
		if n := len(c.sends); n == 0 || n > maxRequests {
			t.Errorf("%d requests in tick %d", n, i)
		}
	}
}

func TestTreeTakesOwnMessagesFirst(t *testing.T) {
	c := coreAmong("me", "peer")
	c.handle(start, messageOf(sender{name: "peer"}, 1))
	c.send(start, nil)
	if first := c.tree.take(c.own.sender)[0]; first.sender != c.own.sender {
		t.Errorf("the message of %s goes first", first.name)
	}
}

func TestTreePausesAfterABurst(t *testing.T) {
	c := coreAmong("me", "peer")
	for range 2 * treeBurst {
		c.send(start, nil)
		c.sendAlongTree(start)
	}
	if n := len(c.sends); n < treeBurst || n > treeBurst+1 {
		t.Errorf("%d packets at once", n)
	}
}

func TestOwnMessageThatTheTreeDropsExpeditesItsBatch(t *testing.T) {
	for messages, want := range map[int]uint64{1: 0, 2: 2} {
		c := coreWithLargeMessages(messages)
		c.sendAlongTree(start)
		if c.outbox.urgent != want {
			t.Errorf("%d of %d messages are urgent, want %d", c.outbox.urgent, messages, want)
		}
	}
}

func TestQueueThatOthersHaveFilledHasRoomForOwnMessages(t *testing.T) {
	c, payload := coreAmong("me", "peer"), make([]byte, 1000)
	for c.outbox.waiting.all < busyBacklog {
		c.outbox.push(start, &record{made: start, payload: payload}, false)
	}
	for range 2 * ownRoom / len(payload) {
		c.send(start, payload)
	}
	if own := c.outbox.waiting.own; own < ownRoom || own > ownRoom+c.room {
		t.Errorf("%d bytes were accepted, want about %d", own, ownRoom)
	}
}

func TestFullQueueRefusesAQuietSenderOnlyIfAPeerIsLoadedToo(t *testing.T) {
	c, payload := coreAmong("me", "peer"), make([]byte, 1000)
	for c.outbox.waiting.all < fullBacklog {
		c.outbox.push(start, &record{made: start, payload: payload}, false)
	}
	for queued, want := range map[uint64]bool{busyBacklog: true, fullBacklog: false} {
		c.peers[0].queued = queued
		if got := c.send(start, payload); got != want {
			t.Errorf("a peer has queued %d bytes: accepted is %v, want %v", queued, got, want)
		}
	}
}
