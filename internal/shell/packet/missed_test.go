package packet

import (
	"fmt"
	"testing"
	"time"
)

func TestMissedBroadcastsAreBounded(t *testing.T) {
	var missed missedBroadcasts
	now, message := time.Now(), func(i int) []byte { return fmt.Appendf(nil, "%0100d", i) }
	const messages = 2000
	for i := range messages {
		now = now.Add(time.Microsecond)
		missed.add(now, [][]byte{message(i), message(i)})
	}
	missed.add(now, [][]byte{make([]byte, missedBytes)})
	kept := missed.since(time.Time{})
	if size := len(kept) * (100 + missedCost); size < missedBytes/2 || size > missedBytes {
		t.Fatalf("%d broadcasts are kept", len(kept))
	}
	for i, msg := range kept {
		if want := message(messages - len(kept) + i); msg != string(want) {
			t.Fatalf("broadcast %d is %s, want %s", i, msg, want)
		}
	}
}
