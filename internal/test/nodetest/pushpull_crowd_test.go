package nodetest_test

import (
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// largeState takes one second over a link of the network of inSlowNetwork.
var largeState = make([]byte, 300<<10)

type startNode func(name string, timeout time.Duration, state stateFunc) *memberlist.Memberlist

func inSlowNetwork(t *testing.T, test func(t *testing.T, start startNode)) {
	synctest.Test(t, func(t *testing.T) {
		faults := memberlisttest.Faults{Bandwidth: len(largeState)}
		network := memberlisttest.New(memberlisttest.Options{Faults: faults})
		defer network.Close()
		test(t, func(name string, timeout time.Duration, state stateFunc) *memberlist.Memberlist {
			c := memberlist.DefaultLANConfig()
			c.Name, c.Transport, c.LogOutput = name, network.Transport(name), io.Discard
			c.TCPTimeout = timeout
			c.EnableCompression = false
			c.GossipInterval, c.PushPullInterval = time.Hour, 0 // the joins have all the bandwidth
			if state != nil {
				c.Delegate = state
			}
			return nodetest.Start(t, c)
		})
	})
}

// A seed does not know the timeout of a joining node, so it must not let that node wait.
func TestCrowdDoesNotDelayAJoinWithALargeState(t *testing.T) {
	testkit.Heavy(t)
	const timeout = 1200 * time.Millisecond
	for _, joins := range []int{3, 33, 100} {
		inSlowNetwork(t, func(t *testing.T, start startNode) {
			seed := start("seed", 10*time.Second, func() []byte { return largeState })
			join := func(m *memberlist.Memberlist) {
				if _, err := m.Join([]string{seed.LocalNode().Address()}); err != nil {
					t.Errorf("one of %d joins: %v", joins, err)
				}
			}
			join(start("first", timeout, nil))
			var all sync.WaitGroup
			for i := range joins {
				m := start(fmt.Sprint("n", i), timeout, nil)
				all.Go(func() { join(m) })
			}
			all.Wait()
		})
	}
}

func TestLateAnswerDoesNotExtendTCPTimeout(t *testing.T) {
	const timeout = 2 * time.Second
	inSlowNetwork(t, func(t *testing.T, start startNode) {
		seed := start("seed", timeout, func() []byte {
			time.Sleep(timeout * 3 / 4)
			return largeState
		})
		began := time.Now()
		_, err := start("joiner", timeout, nil).Join([]string{seed.LocalNode().Address()})
		if took := time.Since(began); err == nil || took > timeout+timeout/10 {
			t.Errorf("Join returned %v after %v, want a timeout after %v", err, took, timeout)
		}
	})
}
