package agent

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"
)

func TestTypedLineReachesEachOtherAgentOnce(t *testing.T) {
	for _, kind := range []string{"", "-plain", "-meta m"} {
		withTerminals(t, func(t *testing.T, open openFunc) {
			a := open("a", kind+" -stdin")
			b, c := open("b", kind+" -join "+firstAgent), open("c", kind+" -events json -join "+firstAgent)
			a.enter("").enter(" hello, all").enter(strings.Repeat("x", chatTextMax+1))
			time.Sleep(10 * time.Second)
			for term, want := range map[*terminal]int{a: 0, b: 1, c: 1} {
				if screen := term.text(); strings.Count(screen, "  message  ")+strings.Count(screen, `"message"`) != want {
					t.Errorf("%q: want %d messages:\n%s", kind, want, screen)
				}
			}
			a.shows("message not sent", "800 bytes")
			b.shows(`message   a  " hello, all"`)
			c.shows(`"event":"message","name":"a","text":" hello, all"}`)
		})
	}
}

func TestPlainAgentPrintsForeignMessagesOnlyIfAsked(t *testing.T) {
	for flags, want := range map[string]bool{"-plain": false, "-plain -events text": true, "-meta m -stdin": true} {
		withTerminals(t, func(t *testing.T, open openFunc) {
			a, b := open("a", flags), open("b", "-plain -join "+firstAgent)
			if err := b.list.SendReliable(a.list.LocalNode(), []byte("foreign")); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if screen := a.text(); strings.Contains(screen, `message   "foreign"`) != want {
				t.Errorf("%s: prints the foreign message: %v, want %v:\n%s", flags, !want, want, screen)
			}
		})
	}
}

func TestChatMessageOnTheWire(t *testing.T) {
	const head = "ch12345678"
	longest := head + "\x80\x01" + strings.Repeat("x", chatNameMax+chatTextMax)
	if m, _ := parseChat([]byte(head + "\x01ahello")); m != (chatMessage{chatID([]byte("12345678")), "a", "hello"}) {
		t.Errorf("parsed as %+v", m)
	}
	if m, ok := parseChat([]byte(longest)); !ok || string(m.encode()) != longest {
		t.Errorf("the longest message is parsed as %+v, %v", m, ok)
	}
	for _, b := range []string{
		"", "hello, world", "ch1234567", head, head + "\x80", head + strings.Repeat("\xff", 11), head + "\x05abcd",
		head + "\x81\x01" + strings.Repeat("x", chatNameMax+1), longest + "x",
	} {
		if m, ok := parseChat([]byte(b)); ok {
			t.Errorf("%q is parsed as %+v", b, m)
		}
	}
}

func TestChatMemoryIsBounded(t *testing.T) {
	d := newPlainDelegate("", true, nil)
	for i := range uint64(chatMemory + 1) {
		d.passOn(chatMessage{id: chatID(binary.BigEndian.AppendUint64(nil, i))})
	}
	if len(d.seen) != chatMemory || d.seen[chatID{}] || d.queue.NumQueued() != chatBacklog {
		t.Errorf("%d ids, the oldest among them: %v; %d messages wait", len(d.seen), d.seen[chatID{}], d.queue.NumQueued())
	}
}

func TestMessageOf300BytesFitsWithTheLongestName(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		name, text := strings.Repeat("n", chatNameMax), strings.Repeat("x", 300)
		a, b := open("a", "-stdin -name "+name), open("b", "-join "+firstAgent)
		a.enter(text)
		b.shows("message   "+name, text)
	})
}

func TestPlainAgentAmongOtherProgramsRepeatsNothing(t *testing.T) {
	lookalike := []byte("checkpoint of the journal, which another program sends to its members")
	if _, ok := parseChat(lookalike); !ok {
		t.Fatal("the message does not look like a chat message")
	}
	d := newPlainDelegate("", new(Options).chats(), func(string, string) {})
	d.NotifyMsg(lookalike)
	if d.queue.NumQueued() > 0 {
		t.Error("the message is queued for gossip")
	}
}

func TestLineIsRefusedWhileTheBacklogIsFull(t *testing.T) {
	a := &Agent{o: &Options{plain: true}, delegate: newPlainDelegate("", true, nil)}
	for i := range chatBacklog + 1 {
		if err := a.say("hello"); (err != nil) != (i == chatBacklog) {
			t.Fatalf("line %d: %v", i+1, err)
		}
	}
}

func TestOtherProgramsMessagesAreNoChat(t *testing.T) {
	if m, ok := parseChat(append(make([]byte, len(chatMessage{}.id)), "\x01ahello"...)); ok {
		t.Errorf("another program's message was parsed as the chat message %+v, want it refused", m)
	}
}
