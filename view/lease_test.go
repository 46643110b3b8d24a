package view_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/view"
)

func TestLeaseEndsADrainBeforeTheNextJobBegins(t *testing.T) {
	for name, test := range map[string]struct {
		fault func(*cluster, *member)
		cause error
	}{
		"partition": {func(c *cluster, m *member) { c.network.Partition([]string{m.name}) }, view.ErrLost},
		"overdue":   {func(*cluster, *member) {}, view.ErrLost},
		"Shutdown":  {func(_ *cluster, m *member) { m.Shutdown() }, memberlist.ErrShutdown},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 3, func(c *cluster) {
				c.boot(3)
				turns, _ := c.own(view.Leadership, c.members...)
				first := next(c, turns)
				leased := view.Lease(first.ctx)
				go first.Leave(c.Context())
				time.Sleep(3 * lease)
				if context.Cause(first.ctx) != view.ErrHandover || leased.Err() != nil {
					c.Fatalf("in the drain, the job has %v and its lease %v", context.Cause(first.ctx), leased.Err())
				}
				test.fault(c, first.member)
				next(c, leased.Done())
				ended := time.Now()
				if gap := next(c, turns).began.Sub(ended); gap < lease/10 || context.Cause(leased) != test.cause {
					c.Errorf("the next job begins %v after the lease has ended with %v", gap, context.Cause(leased))
				}
			})
		})
	}
}

func TestEachJobHasItsOwnLease(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		turns, _ := c.own("key", c.members...)
		first := next(c, turns)
		c.network.Partition([]string{"m0"}, []string{"m1"})
		next(c, first.ctx.Done())
		if cause := context.Cause(view.Lease(first.ctx)); cause != view.ErrLost {
			c.Errorf("the lease of a lost job has %v", cause)
		}
		c.network.Heal()
		first.result <- view.Lease(first.ctx).Err()
		if second := next(c, turns); second.member != first.member || view.Lease(second.ctx).Err() != nil || view.Lease(first.ctx).Err() == nil {
			c.Errorf("after %s, %s has a lease with %v", first.name, second.name, view.Lease(second.ctx).Err())
		}
	})
}

func TestLeaseOutlastsTheCallersContextButNotTheJob(t *testing.T) {
	type traceKey struct{}
	inBubble(t, 1, func(c *cluster) {
		outer, cancel := context.WithCancel(context.WithValue(c.Context(), traceKey{}, "trace"))
		defer cancel()
		if view.Lease(outer) != outer {
			c.Error("a context without a job has changed")
		}
		var leased context.Context
		err := c.start("only").Lead(outer, func(ctx context.Context, _ uint64) error {
			cancel()
			time.Sleep(2 * lease)
			leased = view.Lease(ctx)
			if leased.Err() != nil || leased.Value(traceKey{}) != "trace" || view.Lease(leased) != leased {
				c.Errorf("the lease has %v and the value %v", leased.Err(), leased.Value(traceKey{}))
			}
			return nil
		})
		if err != context.Canceled || leased.Err() == nil {
			c.Errorf("Lead returns %v, and the lease has %v", err, leased.Err())
		}
	})
}

func TestAJobThatReturnsTheCauseOfItsLeaseHasNotFailed(t *testing.T) {
	for _, drain := range []string{"handover", "deadline"} {
		for _, end := range []string{"partition", "Shutdown"} {
			for name, result := range map[string]func(context.Context) error{"Err": context.Context.Err, "Cause": context.Cause} {
				t.Run(drain+"/"+end+"/"+name, func(t *testing.T) {
					inBubble(t, 3, func(c *cluster) {
						c.boot(3)
						m := c.holder(view.Leadership)
						limit, want := lease/3, context.DeadlineExceeded
						if drain == "handover" {
							time.AfterFunc(limit, func() { m.SetStandby(true) })
							limit = 4 * lease
							if end == "Shutdown" {
								want = memberlist.ErrShutdown
							}
						}
						ctx, cancel := context.WithTimeout(c.Context(), limit)
						defer cancel()
						err := m.Lead(ctx, func(ctx context.Context, _ uint64) error {
							<-ctx.Done()
							if end == "Shutdown" {
								m.Shutdown()
							} else {
								c.network.Partition([]string{m.name})
							}
							next(c, view.Lease(ctx).Done())
							return fmt.Errorf("batch: %w", result(view.Lease(ctx)))
						})
						if failed := c.logged("a job has failed"); err != want || failed {
							c.Errorf("Lead returns %v, want %v; a failure is logged: %v", err, want, failed)
						}
					})
				})
			}
		}
	}
}
