package nodetest

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// inBurst lets the joins of m0 to m19 wait for their callbacks, and then calls on in each callback.
func inBurst(t *testing.T, on func(a, b *memberlist.Memberlist, call string)) (a *memberlist.Memberlist) {
	var network memberlist.MockNetwork
	ca, cb := MockConfig(&network, "a"), MockConfig(&network, "b")
	Quiet(ca)
	Quiet(cb)
	d, queued := &UserDelegate{}, make(chan struct{})
	ca.Events = d
	a, b := Start(t, ca), Start(t, cb)
	d.SetOn(func(call string) {
		<-queued
		on(a, b, call)
	})
	for i := range 20 {
		Tell(a, testkit.Alive(fmt.Sprint("m", i), 1, byte(i)))
		synctest.Wait()
	}
	close(queued)
	time.Sleep(time.Minute)
	return a
}

func TestGoroutineOfAnEarlierCallbackWaitsForItsEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen := make(chan int, 1)
		inBurst(t, func(a, b *memberlist.Memberlist, call string) {
			switch call {
			case "NotifyJoin m5":
				go func() {
					time.Sleep(time.Second)
					a.Join([]string{Address(b)})
					seen <- a.NumMembers()
				}()
			case "NotifyJoin m6":
				time.Sleep(5 * time.Second)
			}
		})
		if got := <-seen; got != 22 {
			t.Errorf("Join returned with %d of 22 members", got)
		}
	})
}

func TestBurstGoesOnAfterACallbackEndsItsGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := inBurst(t, func(_, _ *memberlist.Memberlist, call string) {
			if call == "NotifyJoin m5" {
				runtime.Goexit()
			}
		})
		if got := a.NumMembers(); got != 21 {
			t.Errorf("%d of 21 members", got)
		}
	})
}
