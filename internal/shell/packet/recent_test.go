package packet

import (
	"testing"
)

func TestOnlyBroadcastsThatOthersSendTooAreRepeats(t *testing.T) {
	var r recentMessages
	r.received([][]byte{[]byte("any")})
	msgs := [][]byte{[]byte("m")}
	for _, fresh := r.indexOf(msgs[0]); !fresh; _, fresh = r.indexOf(msgs[0]) {
		msgs[0] = append(msgs[0], 'm') // because its hash equals a stored hash
	}
	for range 2 * passedLeast {
		if r.sent(msgs) {
			t.Fatal("a message that only this node sends is a repeat")
		}
	}
	if r.received(msgs) || !r.sent(msgs) {
		t.Error("a message that came back is new, or no repeat")
	}
	for range passedMost {
		r.sent(msgs)
	}
	if r.sent(msgs) {
		t.Error("a message that the program sends for ever is a repeat")
	}
}
