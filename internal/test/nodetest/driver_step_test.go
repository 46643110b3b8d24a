package nodetest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

// A step raises the score and is then held up while it sends a packet. Meanwhile a later step lowers the score.
func TestSlowStepLeavesNoOldHealthScore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a *memberlist.Memberlist
		raised := 0
		a, _ = nodetest.Pair(t, func(_ int, c *memberlist.Config) {
			c.Transport = &nodetest.HookTransport{MockTransport: c.Transport.(*memberlist.MockTransport), Before: func(_ []byte, to memberlist.Address) {
				if to.Addr == "slow:1" {
					raised = a.GetHealthScore()
					time.Sleep(5 * time.Second)
				}
			}}
		})
		time.Sleep(5 * time.Second)
		suspectMsg := wire.Suspect{Incarnation: nodetest.IncarnationInTable(a, "a"), Node: []byte("a"), From: []byte("b")}
		nodetest.PartOf[driver.Driver](a).BeginDirect(func(s *core.Core, now time.Time) swim.Ticket {
			s.Handle(now, &swim.Message{Type: wire.TypePing, From: swim.Endpoint{Host: "slow:1"}})
			s.Handle(now, &swim.Message{Type: wire.TypeSuspect, Suspect: suspectMsg})
			return 0
		})
		time.Sleep(time.Minute)
		if later := a.GetHealthScore(); raised != 1 || later != 0 {
			t.Errorf("the score is %d after the suspect message and %d a minute later, want 1 and 0", raised, later)
		}
	})
}

// TestStepQueuesNoticesBeforeWatchEvents in package driver checks the order that this relies on.
func TestWatchEventFollowsTheChangeOfMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.Pair(t, nil)
		var by string
		var members int
		notified := make(chan struct{})
		_, err := a.Watch("b", memberlist.WatchConfig{Notify: func(e memberlist.WatchEvent) {
			by, members = e.By, len(a.Members())
			close(notified)
		}})
		if err != nil {
			t.Fatal(err)
		}
		if err := b.Leave(time.Minute); err != nil {
			t.Fatal(err)
		}
		<-notified
		if by != "left" || members != 1 {
			t.Errorf("the watch is down by %q with %d members, want left and 1", by, members)
		}
	})
}
