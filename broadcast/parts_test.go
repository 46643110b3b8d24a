package broadcast

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

var start = time.Unix(1_800_000_000, 0)

const golden = "\x17\x00\x40\x00\x00\x00\x00\x00\x00\x00\x09\x03\x02\xe8\x07\x03web\x01x" + "new"

func TestForwardingKeepsLaterFieldsAndEnds(t *testing.T) {
	packet := []byte(golden)
	want := record{sender{"web", 9}, kindMessage, maxHops, 3, 2, time.Second, []byte("x"), []byte("new")}
	for hops := maxHops; hops >= 0; hops-- {
		b := &Bus{history: newHistory(start)} // a member that has forgotten the message
		want.hops = uint8(hops)
		if got := b.handle(packet); fmt.Sprint(got) != fmt.Sprint([]record{want}) {
			t.Fatalf("got %v, want %v", got, want)
		}
		packet = bytes.Join(b.outbox.records, nil)
	}
	if len(packet) > 0 {
		t.Error("the copy travels on")
	}
}

func FuzzRecords(f *testing.F) {
	for n := range len(golden) + 1 {
		f.Add([]byte(golden + golden[:n]))
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		b := &Bus{history: newHistory(start)}
		b.handle(packet)
		for _, encoded := range b.outbox.records {
			if r, rest, ok := decode(encoded); !ok || len(rest) > 0 || !bytes.Equal(r.encode(), encoded) {
				t.Errorf("forwards %x", encoded)
			}
		}
		if again := b.handle(packet); len(again) > 0 && len(b.history.senders) < spareSenders {
			t.Errorf("delivers %v twice", again)
		}
	})
}

func TestWindow(t *testing.T) {
	h := newHistory(start)
	for _, step := range []struct {
		number uint64
		isNew  bool
	}{{2, true}, {1, true}, {2, false}, {windowSize + 3, true}, {windowSize + 2, true}, {3, false}, {4, true}, {1 << 60, true}, {1<<60 - 1, true}} {
		if isNew, _ := h.note(start, record{number: step.number}); isNew != step.isNew {
			t.Errorf("record %d is new: %v", step.number, isNew)
		}
	}
}

func TestOvertakenMessageIsNotMissed(t *testing.T) {
	h := newHistory(start)
	h.note(start, record{number: 2, previous: 1})
	early, more := h.expire(start.Add(time.Second))
	h.note(start.Add(time.Second), record{number: 1})
	if late, _ := h.expire(start.Add(time.Hour)); len(early)+len(late) > 0 || !more {
		t.Errorf("missed %q and %q", early, late)
	}
}

func TestMemoryIsBounded(t *testing.T) {
	b := &Bus{history: newHistory(time.Now().Add(-time.Hour))}
	steady := sender{name: "steady"}
	for i := range uint64(3000) {
		b.handle(record{sender: sender{"pod", i}, hops: 1, number: 1, payload: make([]byte, 1000)}.encode())
		b.handle(record{sender: steady, number: 2*i + 2, previous: 2*i + 1}.encode())
	}
	awaited := len(b.history.senders[steady].awaited)
	if len(b.history.senders) != spareSenders || awaited != maxAwaited || b.outbox.bytes > maxBacklog+maxPacket || b.stats.NotForwarded == 0 {
		t.Errorf("%d senders, %d awaited messages, %d bytes queued; %+v", len(b.history.senders), awaited, b.outbox.bytes, b.stats)
	}
}

func TestEachMemberGetsNineCopies(t *testing.T) {
	members := []*memberlist.Node{{Name: "first"}}
	for i := range 40 {
		members = append(members, &memberlist.Node{Name: fmt.Sprint("m", i)})
		got := map[*memberlist.Node]int{}
		for _, n := range members {
			for _, to := range targetsOf(n.Name, members) {
				got[to.node] += to.copies
			}
		}
		for _, n := range members {
			if got[n] != 9 {
				t.Errorf("among %d, %s gets %d copies", len(members), n, got[n])
			}
		}
	}
}

func TestMessagesOfTheFormerProcessAreNotReceived(t *testing.T) {
	b := &Bus{history: newHistory(start), own: numbering{sender: sender{"web", 10}}}
	if got := b.handle([]byte(golden)); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}
