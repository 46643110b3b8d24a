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

func TestBorrowedBytesAreRepaid(t *testing.T) {
	for name, slots := range map[string]int{"with a slot": 1, "after a failed wait": 0} {
		synctest.Test(t, func(t *testing.T) {
			p := Slots{Most: slots, PerSource: 1, Bytes: 100}
			slot := NewSlot(nil, netip.Addr{})
			for _, step := range []struct{ size, lent int }{{60, 60}, {101, 0}} {
				p.Take(t.Context(), slot, step.size, func() time.Duration { return time.Second })
				if got := p.Lent(); got != step.lent {
					t.Errorf("%s: %d bytes are lent after the request for %d, want %d", name, got, step.size, step.lent)
				}
			}
		})
	}
}

func TestOldestStreamOfAHostGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := Slots{Most: 1, PerSource: 1}
		holder := p.TryTake(nil, netip.Addr{})
		served := make(chan int, 3)
		for i := range cap(served) {
			go func() {
				slot := NewSlot(nil, netip.Addr{})
				p.Take(t.Context(), slot, Whole, func() time.Duration { return time.Second })
				served <- i
				p.Leave(slot)
			}()
			synctest.Wait()
		}
		p.Leave(holder)
		for want := range cap(served) {
			if got := <-served; got != want {
				t.Errorf("stream %d was served, want %d", got, want)
			}
		}
	})
}
