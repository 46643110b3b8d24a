package pushpull_test

import (
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestLargeAnswersWaitForEachOther(t *testing.T) {
	testkit.Slow(t)
	const quick = 10 * time.Millisecond
	state := make([]byte, 300<<10)
	join := wire.PushPullHeader{Join: true}.Append(nil)
	largeJoin := wire.AppendCompressed(nil, append(wire.PushPullHeader{Join: true, UserStateLen: len(state)}.Append(nil), state...))
	for _, tt := range []struct {
		name                 string
		request              []byte
		stalled, gone, joins int
		localState, transfer time.Duration
		most                 int // calls of LocalState at a time
	}{
		{name: "short requests", request: join, joins: 200, localState: quick, most: 8},
		{name: "large requests", request: largeJoin, joins: 200, localState: 350 * time.Millisecond, most: 8},
		{name: "stalled peers", request: join, stalled: 20, joins: 200, localState: quick, most: 8},
		{name: "dialers that have given up", request: join, gone: 200, joins: 1, localState: quick, most: 8},
		{name: "distant peers", request: join, joins: 127, localState: quick, transfer: 5 * time.Second, most: 8},
		{name: "slow LocalState", request: join, joins: 200, localState: time.Second, most: 127},
		{name: "LocalState takes nearly all the time", request: join, joins: 127, localState: 9 * time.Second, most: 127},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var calls, excess, failed atomic.Int32
				c, tap := nodetest.TapConfig("a")
				c.TCPTimeout = 10 * time.Second
				c.Delegate = stateFunc(func() []byte {
					if int(calls.Add(1)) > tt.most {
						excess.Add(1)
					}
					defer calls.Add(-1)
					time.Sleep(tt.localState)
					return state
				})
				exchangerOf(nodetest.Start(t, c)).LocalMessage(true, false, nil)
				ask := func(host string) net.Conn {
					near, far := net.Pipe()
					t.Cleanup(func() { near.Close() })
					tap.Streams <- nodetest.SourceConn{Conn: far, Host: host}
					near.SetDeadline(time.Now().Add(c.TCPTimeout))
					near.Write(tt.request)
					return near
				}
				for range tt.stalled {
					ask("10.0.1.1")
				}
				for i := range tt.gone {
					ask(fmt.Sprint("10.0.2.", i)).Close()
				}
				synctest.Wait()
				var joins sync.WaitGroup
				for i := range tt.joins {
					joins.Go(func() {
						conn := ask(fmt.Sprint("10.0.3.", i))
						conn.Read(make([]byte, 1))
						time.Sleep(tt.transfer)
						if n, err := io.Copy(io.Discard, conn); err != nil || int(n) < len(state) {
							failed.Add(1)
						}
					})
				}
				joins.Wait()
				if failed.Load() > 0 || excess.Load() > 0 {
					t.Errorf("%d joins failed, and %d answers began beside %d others", failed.Load(), excess.Load(), tt.most)
				}
			})
		})
	}
}

// Each of these joins would succeed without the queue, with a second to spare.
func TestQueueTakesNoTimeFromSlowJoins(t *testing.T) {
	testkit.Heavy(t)
	const transferSeconds = 9
	state := make([]byte, 300<<10)
	for _, joins := range []int{3, 33, 100} {
		synctest.Test(t, func(t *testing.T) {
			network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Bandwidth: len(state) / transferSeconds}})
			defer network.Close()
			start := func(name string, state []byte) *memberlist.Memberlist {
				c := memberlist.DefaultLANConfig()
				c.Name, c.Transport, c.LogOutput = name, network.Transport(name), io.Discard
				c.EnableCompression = false
				c.GossipInterval, c.PushPullInterval = time.Hour, 0 // the joins have the bandwidth to themselves
				c.Delegate = stateFunc(func() []byte { return state })
				return nodetest.Start(t, c)
			}
			seed := start("seed", state)
			exchangerOf(seed).LocalMessage(true, false, nil)
			var all sync.WaitGroup
			for i := range joins {
				m := start(fmt.Sprint("n", i), nil)
				all.Go(func() {
					if _, err := m.Join([]string{seed.LocalNode().Address()}); err != nil {
						t.Errorf("one of %d joins: %v", joins, err)
					}
				})
			}
			all.Wait()
		})
	}
}
