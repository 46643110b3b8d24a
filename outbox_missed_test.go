package memberlist

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// The third member takes all transmissions of the broadcasts while a write to the second one blocks.
func TestMemberBehindBlockedWriteGetsBroadcasts(t *testing.T) {
	const messages = 5
	for _, tt := range []struct {
		blocks     time.Duration
		size, want int
	}{
		{5 * time.Second, 10, messages},
		{5 * time.Second, 1000, messages}, // a packet each
		{missedLife + 5*time.Second, 10, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var armed atomic.Bool
			var arrived sync.Map
			var last atomic.Value
			blocked := make(chan struct{})
			queue := TransmitLimitedQueue{NumNodes: nodes(3), RetransmitMult: 2}
			var behind string
			group(t, new(MockNetwork), 3, func(i int, c *Config) {
				c.ProbeInterval, c.PushPullInterval, c.GossipInterval = 0, 0, 200*time.Millisecond
				switch i {
				case 0:
					c.Delegate = &userDelegate{broadcasts: queue.GetBroadcasts}
					c.Transport = &hookTransport{c.Transport.(*MockTransport), func(_ []byte, to Address) {
						if armed.Load() && to.Name == behind && armed.Swap(false) {
							close(blocked)
							time.Sleep(tt.blocks)
						}
					}}
				case 1:
					behind = c.Name
					c.Delegate = msgFunc(func(b []byte) { arrived.Store(string(b), true); last.Store(string(b)) })
				}
			})
			time.Sleep(time.Minute)
			armed.Store(true)
			queue.QueueBroadcast(unique("first")) // its round has a packet for each member
			<-blocked
			time.Sleep(time.Second / 2)
			message := func(i int) string { return fmt.Sprintf("%0*d", tt.size, i) }
			for i := range messages {
				if i == messages-1 {
					time.Sleep(2 * time.Second) // until the others have been sent
				}
				queue.QueueBroadcast(unique(message(i)))
			}
			time.Sleep(2 * time.Second)
			if n := queue.NumQueued(); n > 0 {
				t.Errorf("%+v: %d broadcasts wait for the blocked write", tt, n)
			}
			time.Sleep(tt.blocks)
			got := 0
			for i := range messages {
				if _, ok := arrived.Load(message(i)); ok {
					got++
				}
			}
			if got > 0 && tt.size < 100 && last.Load() != message(messages-1) {
				t.Errorf("%+v: %s arrived after the newest broadcast", tt, last.Load())
			}
			if got != tt.want {
				t.Errorf("%+v: %d broadcasts arrived", tt, got)
			}
		})
	}
}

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
