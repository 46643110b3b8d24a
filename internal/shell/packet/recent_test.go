package packet

import (
	"testing"
)

// unknownTo returns one message whose hash r does not hold.
func unknownTo(r *recentMessages) [][]byte {
	for msg := []byte("m"); ; msg = append(msg, 'm') {
		trial := recentMessages{low: r.low, high: r.high}
		if _, fresh := trial.indexOf(msg); fresh {
			return [][]byte{msg}
		}
	}
}

func TestOnlyForwardedBroadcastsAreRepeats(t *testing.T) {
	var r recentMessages
	own := unknownTo(&r)
	for range 2 * passedLeast {
		if r.sent(own) {
			t.Fatal("a message that only this node sends is a repeat")
		}
	}
	if r.received(own) || r.sent(own) {
		t.Error("an own message that came back is new, or a repeat")
	}

	msgs := unknownTo(&r)
	if !r.received(msgs) || r.sent(msgs) {
		t.Error("another member's message is not new, or a repeat in its first round")
	}
	if r.received(msgs) || !r.sent(msgs) {
		t.Error("a forwarded message is new, or no repeat")
	}
	for range passedMost {
		r.sent(msgs)
	}
	if r.sent(msgs) {
		t.Error("a message that the program sends for ever is a repeat")
	}
}
