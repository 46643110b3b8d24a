package rollbus

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// noteEarly notes the senders that have sent a message in the second before m starts.
//
// Each record has the age of its sender's previous message. Release d042068 does not add the time
// that the record waits in queues. So its members can take such a message for one from after their
// start, and call Missed once, at the latest because of the sender's next message. The sender may
// be of any release, because an old member can forward its record.
func (m *member) noteEarly(senders []*member) {
	for _, sender := range senders {
		if time.Since(sender.lastSent) < time.Second {
			m.early.Store(sender.name, true)
		}
	}
}

// forgetEarly forgets a sender whose message has arrived, once that can no longer cause Missed.
func (m *member) forgetEarly(from string) {
	const missedDelay = 5 * time.Second // the release waits 2.5 s, and messages overtake each other
	if _, isNoted := m.early.Load(from); isNoted {
		time.AfterFunc(missedDelay, func() { m.early.Delete(from) })
	}
}

func TestOnlyQueuesOfTheFirstReleaseCauseMissedForAnEarlyMessage(t *testing.T) {
	for name, row := range map[string]struct {
		oldSenders, oldReceiver bool
		want                    int64
	}{
		"all old":      {oldSenders: true, oldReceiver: true, want: 1},
		"old receiver": {oldReceiver: true},
		"new receiver": {oldSenders: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				faults := memberlisttest.Faults{Latency: time.Millisecond}
				c := &cluster{T: t, network: memberlisttest.New(memberlisttest.Options{Faults: faults})}
				t.Cleanup(c.network.Close)
				for _, name := range []string{"sender", "busy1", "busy2"} {
					c.start(name, row.oldSenders)
				}
				c.check(c.send(c.members[0], "early"))
				time.Sleep(20 * time.Millisecond)
				c.start("receiver", row.oldReceiver)

				for i := range 200 { // the sender has to forward these first
					c.check(c.send(c.members[1+i%2], fmt.Sprintf("%0990d", i)))
				}
				time.Sleep(400 * time.Millisecond)
				c.check(c.send(c.members[0], "late"))
				time.Sleep(30 * time.Second)

				receiver := c.members[3]
				c.verify(receiver)
				if calls := receiver.missedEarly.Load(); calls != row.want {
					t.Errorf("%d calls of Missed for the early message, want %d", calls, row.want)
				}
			})
		})
	}
}
