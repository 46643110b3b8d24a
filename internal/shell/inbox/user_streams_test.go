package inbox_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist/internal/shell/inbox"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestUserDataFromStreamsIsBoundedInBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := nodetest.TapConfig("a")
		c.Delegate = &nodetest.UserDelegate{}
		w := &nodetest.LogLines{}
		c.Logger.SetOutput(w)
		m := nodetest.Start(t, c)
		b := nodetest.PartOf[inbox.Inbox](m)
		var kept []func()
		for range 20 {
			if f := b.KeepForUser(wire.MaxUserState, func() {}); f != nil {
				kept = append(kept, f)
			}
		}
		if n := inbox.UserDataMax / wire.MaxUserState; len(kept) != n {
			t.Errorf("%d user states wait, expected %d", len(kept), n)
		}
		if text := w.Text(); !strings.Contains(text, "Dropping 20971520 bytes of user data") {
			t.Errorf("log:\n%s", text)
		}
		for _, f := range kept {
			f()
		}
		if n := b.UserDataWaiting(); n != 0 {
			t.Errorf("%d bytes wait in the end", n)
		}
		if b.KeepForUser(2*inbox.UserDataMax, func() {}) == nil {
			t.Error("large user data was dropped although no other data waited")
		}
	})
}
