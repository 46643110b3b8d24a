package broadcast

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestFlushFailsWhileCutOff(t *testing.T) {
	for _, size := range []int{2, 3, 12} {
		inCluster(t, size, func(c *cluster) {
			m := c.members[1]
			c.must(m.Send([]byte("before")))
			c.must(m.Flush(c.t.Context()))
			c.Partition([]string{"m1"})
			c.must(m.Send([]byte("during")))
			if err := m.Flush(c.t.Context()); !errors.Is(err, memberlist.ErrTimeout) {
				c.t.Errorf("%d members: Flush = %v while cut off, want ErrTimeout", size, err)
			}
			ctx, cancel := context.WithTimeout(c.t.Context(), time.Second/10)
			defer cancel()
			if err := m.Flush(ctx); !errors.Is(err, context.DeadlineExceeded) {
				c.t.Errorf("%d members: Flush = %v with a short context, want its error", size, err)
			}
			c.Heal()
			if err := m.Flush(c.t.Context()); err != nil {
				c.t.Errorf("%d members: Flush = %v after the outage, want nil", size, err)
			}
		})
	}
}

// The second member is newer than the message, so it cannot confirm it.
func TestFlushOfTheFirstMemberSucceeds(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		first := c.members[0]
		c.must(first.Send(nil))
		c.must(first.Flush(c.t.Context()))
		time.Sleep(time.Second)
		c.join(c.create("m1", nil))
		c.must(first.Flush(c.t.Context()))
	})
}

func TestFlushSucceedsAfterLeaveAlthoughThePeersHaveStopped(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m := c.members[1]
		c.must(m.Memberlist().Leave(time.Second))
		c.must(c.members[0].Memberlist().Shutdown())
		c.must(m.Send(nil))
		c.must(m.Flush(c.t.Context()))
	})
}

// A rollout introduces this package.
func TestFlushOfTheFirstMemberWithABusSucceeds(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		c.withoutPackage()
		for range 2 {
			c.must(c.members[0].Send(nil))
			c.must(c.members[0].Flush(c.t.Context()))
		}
	})
}

// stopBusily sends and flushes before, during and after Leave, and then shuts m down.
func (c *cluster) stopBusily(m *member) {
	sendAndFlush := func() {
		if err := errors.Join(m.Send(nil), m.Flush(c.t.Context())); err != nil {
			c.t.Errorf("%s among %d members: Send and Flush = %v, want nil", m.name(), len(c.members), err)
		}
	}
	sendAndFlush()
	var leaving sync.WaitGroup
	leaving.Go(func() { m.Memberlist().Leave(5 * time.Second) })
	sendAndFlush()
	leaving.Wait()
	sendAndFlush()
	m.Memberlist().Shutdown()
}

func TestFlushSucceedsDuringARollout(t *testing.T) {
	for _, size := range []int{2, 3, 12} {
		inCluster(t, size, func(c *cluster) {
			for i, old := range c.members {
				c.stopBusily(old)
				seed := c.members[(i+1)%size]
				c.must(seed.Send(nil))
				c.members[i] = c.create(fmt.Sprint("new", i), nil)
				_, err := c.members[i].Memberlist().Join([]string{seed.Memberlist().LocalNode().Address()})
				c.must(err)
				c.must(c.members[i].Send(nil))
				c.must(c.members[i].Flush(c.t.Context()))
				c.must(seed.Flush(c.t.Context()))
			}
		})
	}
}

func TestFlushSucceedsWhenAllMembersStop(t *testing.T) {
	for _, size := range []int{2, 3, 12} {
		for _, gap := range []time.Duration{0, 10 * time.Millisecond, 300 * time.Millisecond} {
			inCluster(t, size, func(c *cluster) {
				var stops sync.WaitGroup
				for _, m := range c.members {
					stops.Go(func() { c.stopBusily(m) })
					time.Sleep(gap)
				}
				stops.Wait()
			})
		}
	}
}
