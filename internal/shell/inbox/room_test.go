package inbox

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyOlderCallbacksShowThatTheProgramTakesData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var room userData
		room.take(&item{cost: userDataMax - 1000}, true) // its callback never returns
		var waited time.Duration
		go func() {
			began := time.Now()
			room.await(t.Context(), &item{cost: 2000}, time.Hour)
			waited = time.Since(began)
		}()
		for range 30 {
			time.Sleep(time.Second / 2)
			short := &item{cost: 10}
			if !room.take(short, false) {
				t.Fatal("a short item has found no room")
			}
			room.release(short)
		}
		synctest.Wait()
		if waited != CallbackTimeout {
			t.Errorf("a long item has waited for %v, want %v", waited, CallbackTimeout)
		}
	})
}

func TestShortItemsDoNotPassOneThatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var room userData
		room.take(&item{cost: userDataMax - 1000}, true)
		go room.await(t.Context(), &item{cost: 2000}, time.Hour)
		synctest.Wait()
		short := &item{cost: 10}
		if room.take(short, true) {
			t.Error("a short item has taken the room that a long one waits for")
		}
		if !room.await(t.Context(), short, 0) {
			t.Error("a short item that cannot wait was dropped, although it fits")
		}
	})
}
