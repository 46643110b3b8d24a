package memberlisttest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

type slowDelegate struct{ memberlist.NopDelegate }

func (slowDelegate) NotifyMsg([]byte) { time.Sleep(time.Second) }

func TestKillAfterLeaveWaitsForNoMessage(t *testing.T) {
	for _, isShuttingDown := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := memberlisttest.NewCluster(t, 2, func(conf *memberlist.Config) { conf.Delegate = slowDelegate{} })
			sender, victim := c.Members()[0], c.Members()[1]
			if err := victim.Leave(5 * time.Second); err != nil {
				t.Fatal(err)
			}
			if err := sender.SendReliable(victim.LocalNode(), []byte("work")); err != nil {
				t.Fatal(err)
			}
			if isShuttingDown {
				go victim.Shutdown()
			}
			time.Sleep(100 * time.Millisecond)
			began := time.Now()
			c.Kill(victim.LocalNode().Name)
			if took := time.Since(began); took > 200*time.Millisecond {
				t.Errorf("during Shutdown %v: Kill took %v, want no wait for NotifyMsg", isShuttingDown, took)
			}
			time.Sleep(time.Second)
		})
	}
}
