package streamlimit

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

// R93 (consul#4511): large push/pulls wait for a slot.
func TestLargeFramesAreFew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := Slots{Most: 2, PerSource: 2}
		take := func(ctx context.Context, timeout time.Duration) *Slot {
			slot := NewSlot(nil, netip.Addr{})
			if p.Take(ctx, slot, Whole, func() time.Duration { return timeout }) == 0 {
				return nil
			}
			return slot
		}
		first, second := take(t.Context(), 0), take(t.Context(), 0)
		if first == nil || second == nil {
			t.Fatal("no slot")
		}
		began := time.Now()
		if third := take(t.Context(), time.Second); third != nil || time.Since(began) != time.Second {
			t.Errorf("%v after %v", third, time.Since(began))
		}
		time.AfterFunc(time.Second, func() { p.Leave(first) })
		if take(t.Context(), time.Minute) == nil {
			t.Error("the slot that became free was not given")
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		began = time.Now()
		if take(ctx, time.Minute) != nil || time.Since(began) != 0 {
			t.Errorf("the wait went on for %v after its context had ended", time.Since(began))
		}
	})
}

func TestOnlyAnIncompleteFrameIsClosedAsSlow(t *testing.T) {
	for _, complete := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := Slots{Most: 1, PerSource: 1}
			conn, _ := net.Pipe()
			p.SetComplete(p.TryTake(conn, netip.Addr{}), complete)
			p.Take(t.Context(), NewSlot(nil, netip.Addr{}), Whole, func() time.Duration { return time.Minute })
			if closed := conn.SetDeadline(time.Time{}) != nil; closed == complete {
				t.Errorf("complete is %v and closed is %v, want them to differ", complete, closed)
			}
		})
	}
}
