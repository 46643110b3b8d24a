package hooks

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestOldestAlertMakesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failure := func(i int) *Event {
			e := &Event{Kind: "member-failed"}
			e.Name = fmt.Sprint("pod-", i)
			return e
		}
		s := newAlertSet()
		for i := range maxAlerts + 1 {
			s.update(failure(i), Filter{"*"})
			time.Sleep(time.Second)
		}
		if oldest, newest := s.firing[failure(0).alertKey()], s.firing[failure(maxAlerts).alertKey()]; oldest != nil || newest == nil || len(s.firing) != maxAlerts {
			t.Errorf("%d alerts fire; the oldest is %v, and the newest %v", len(s.firing), oldest, newest)
		}
	})
}
