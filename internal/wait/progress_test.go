package wait

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestProgressWakesEachWaiterInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Progress
		for range 5 {
			q.Push(1)
		}
		var woken [6]bool
		for _, n := range []uint64{3, 1, 5, 2, 4} {
			go func() {
				q.Await(t.Context(), n, 0)
				woken[n] = true
			}()
		}
		for n := 1; n <= 5; n++ {
			synctest.Wait()
			if woken[n] {
				t.Errorf("%d was woken before its turn", n)
			}
			q.Finish()
			synctest.Wait()
			if !woken[n] {
				t.Errorf("%d was not woken", n)
			}
		}
		q.Push(1)
		began := time.Now()
		q.AwaitBriefly(6)
		q.AwaitBriefly(6)
		if took := time.Since(began); took != MaxDelay {
			t.Errorf("two waits for one callback took %v, want %v", took, MaxDelay)
		}
		q.Stop()
		q.Await(t.Context(), 6, 0)
		if n := len(q.waiters); n != 0 {
			t.Errorf("%d waiters after stop", n)
		}
	})
}
