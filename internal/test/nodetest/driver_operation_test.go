package nodetest_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// R89 (am#5182, weave#1329).
func TestJoiningDeadPeersForDaysLeavesNothingBehind(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		c := nodetest.MockConfig(&network, "a")
		c.ProbeInterval, c.GossipInterval = 0, 0
		m := nodetest.Start(t, c)
		dead := network.NewTransport("dead")
		dead.Shutdown()
		before := testkit.Goroutines()
		for range 500 {
			if n, err := m.Join([]string{"dead/127.0.0.1:2", "127.0.0.1:77"}); n != 0 || err == nil {
				t.Fatal(n, err)
			}
			time.Sleep(time.Minute)
		}
		synctest.Wait()
		if after := testkit.Goroutines(); strings.Count(after, "goroutine ") > strings.Count(before, "goroutine ")+3 {
			t.Errorf("goroutines:\n%s", after)
		}
		if waits, members := nodetest.PartOf[driver.Driver](m).Waits(), len(nodetest.Table(m)); waits > 0 || members != 1 {
			t.Errorf("%d waits, %d members", waits, members)
		}
	})
}
