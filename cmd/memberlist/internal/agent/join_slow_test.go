package agent

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestSilentSRVNameDelaysNoOtherSeed(t *testing.T) {
	queries := testkit.SilenceDNS(t)
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "")
		halfSecondLater := make(chan int, 1) // earlier than any timeout in resolv.conf
		time.AfterFunc(time.Second/2, func() { halfSecondLater <- a.list.NumMembers() })
		b := open("b", "-join srv:_gossip._tcp.invalid -join "+firstAgent)
		if members := <-halfSecondLater; members != 2 {
			t.Errorf("the seed has %d members after half a second, want 2:\n%s", members, b.text())
		}
		if queries.Load() == 0 {
			t.Error("no query has reached the silent name server")
		}
	})
}
