package view_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/status"
	"github.com/swimguard/memberlist/view"
)

// batches runs jobs that take a while to return. The test fails if one runs twice.
type batches struct {
	*cluster
	stopping time.Duration

	mu      sync.Mutex
	running map[string]string // the member, by key
	causes  []error
}

const batchKeys = 25

func (c *cluster) runBatches(stopping time.Duration) *batches {
	b := &batches{cluster: c, stopping: stopping, running: map[string]string{}}
	for _, m := range c.members {
		b.runOn(m)
	}
	c.within(time.Second, "all jobs run", b.allRun)
	return b
}

func (b *batches) runOn(m *member) {
	for i := range batchKeys {
		key := strings.Repeat("k", i) // the first is the leadership
		go m.Own(b.Context(), key, func(ctx context.Context, _ uint64) error {
			b.mu.Lock()
			if other := b.running[key]; other != "" {
				b.Errorf("%s and %s run %q", other, m.name, key)
			}
			b.running[key] = m.name
			b.mu.Unlock()
			<-ctx.Done()
			select {
			case <-time.After(b.stopping):
			case <-b.Context().Done():
			}
			b.mu.Lock()
			defer b.mu.Unlock()
			delete(b.running, key)
			b.causes = append(b.causes, context.Cause(ctx))
			return nil
		})
	}
}

// allRun reports whether each job runs on the holder of its key.
func (b *batches) allRun() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for key, name := range b.running {
		if h := b.holder(key); h == nil || h.name != name {
			return false
		}
	}
	return len(b.running) == batchKeys && b.agree()
}

func (c *cluster) wantNoWarning() {
	c.Helper()
	for line := range strings.Lines(c.log.String()) {
		if !strings.Contains(line, "level=INFO") && !strings.Contains(line, "without a key") {
			c.Errorf("the log has %q, want no warning or error", line)
		}
	}
}

func TestJoinMovesAFewSlowJobsOnce(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		b := c.runBatches(5 * time.Second)
		b.runOn(c.start("new"))
		c.within(6*time.Second, "the handover", b.allRun)
		time.Sleep(time.Minute)
		if !b.allRun() {
			c.Error("not all jobs run a minute after the handover")
		}
		if c.members[0].View().Number != 2 {
			c.Errorf("view number = %d, want 2", c.members[0].View().Number)
		}
		if len(b.causes) == 0 || len(b.causes) > batchKeys/2 {
			c.Errorf("%d jobs have moved, want 1 to %d", len(b.causes), batchKeys/2)
		}
		if slices.ContainsFunc(b.causes, func(err error) bool { return err != view.ErrHandover || !errors.Is(err, view.ErrLost) }) {
			c.Errorf("the jobs ended with %v, want only ErrHandover, which matches ErrLost", b.causes)
		}
	})
}

func TestSurgeRolloutWithSlowJobsHasNoOverlapAndNoWarning(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		b := c.runBatches(10 * time.Second)
		for i, old := range slices.Clone(c.members) {
			b.runOn(c.start(fmt.Sprint("new", i)))
			time.Sleep(2 * time.Second)
			c.check(old.Leave(c.Context()))
			c.kill(old)
			c.within(time.Second, "all jobs run", b.allRun)
		}
		c.wantNoWarning()
	})
}

func TestHungJobCostsOneExpulsionAndOneError(t *testing.T) {
	testkit.Long(t)
	inBubble(t, 3, func(c *cluster) {
		c.conf.Drain = 10 * time.Second
		c.boot(3)
		b, key := c.runBatches(5*time.Second), keyOf("new", "m0", "m1", "m2")
		turns, _ := c.own(key, c.members...)
		hung, joiner := next(c, turns), c.start("new")
		b.runOn(joiner)
		turns, _ = c.own(key, joiner)
		time.Sleep(c.conf.Drain)
		if len(turns) > 0 || hung.Status().LeaseLeft == 0 {
			c.Fatal("the job has not had its time")
		}
		next(c, turns)
		time.Sleep(10 * time.Minute)
		const views = 4 // the first, the join, the standby of the hung member, and its expulsion
		if s, errs := hung.Status(), strings.Count(c.log.String(), "level=ERROR"); s.Number != views || errs != 1 || !slices.Equal(s.OverdueKeys, []string{key}) {
			c.Errorf("%d errors; %+v", errs, s)
		}
		hung.result <- nil
		c.within(lease+b.stopping, "the return", b.allRun)
	})
}

func TestStandbyMemberGetsNoWorkUntilItAsks(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.conf.Standby = true
		gateway := c.start("gateway") // the lowest name would lead
		c.conf.Standby = false
		c.boot(2)
		b, key := c.runBatches(5*time.Second), keyOf("gateway", "m0", "m1")
		for _, standby := range []bool{true, false, true} {
			gateway.SetStandby(standby)
			time.Sleep(6 * time.Second)
			v := gateway.View()
			if !b.allRun() {
				c.Errorf("standby %v: not all jobs run", standby)
			}
			if v.Leader != "m0" {
				c.Errorf("standby %v: leader = %q, want m0", standby, v.Leader)
			}
			if slices.Contains(v.Standby, "gateway") != standby {
				c.Errorf("standby %v: members on standby = %q, want gateway among them exactly if it is on standby", standby, v.Standby)
			}
			if gateway.Status().Spare != 1 {
				c.Errorf("standby %v: Spare = %d, want 1", standby, gateway.Status().Spare)
			}
			if owners := v.Owners(key, 3); owners[0] != c.holder(key).name || slices.Contains(owners, "gateway") == standby {
				c.Errorf("standby %v: the owners are %v", standby, owners)
			}
		}
		c.wantNoWarning()
		for _, m := range c.members {
			m.SetStandby(true)
		}
		time.Sleep(2 * time.Minute)
		if gateway.Owners(view.Leadership, 1) != nil {
			c.Errorf("owners of the leadership = %v, want none when all are on standby", gateway.Owners(view.Leadership, 1))
		}
		if !c.logged("all members are on standby") {
			c.Errorf("the log lacks \"all members are on standby\":\n%s", c.log.String())
		}
	})
}

func TestKeyWhoseOwnHasReturnedIsReportedAsIdle(t *testing.T) {
	for name, fix := range map[string]func(*cluster, *member){
		"Own":        func(c *cluster, m *member) { c.own("key", m) },
		"SetStandby": func(_ *cluster, m *member) { m.SetStandby(true) },
		"Forget":     func(_ *cluster, m *member) { m.Forget("key") },
	} {
		inBubble(t, 3, func(c *cluster) {
			c.boot(3)
			turns, _ := c.own("key", c.members...)
			first := next(c, turns)
			sink := status.NodeMetrics(first.list)
			first.result <- errors.New("failure")
			time.Sleep(2 * lease)
			if s := first.Status(); s.Idle != 1 || s.IdleKeys[0] != "key" {
				c.Errorf("Idle = %d, IdleKeys = %q; want 1, [key]", s.Idle, s.IdleKeys)
			}
			if !c.logged("keys are idle") {
				c.Errorf("the log lacks \"keys are idle\":\n%s", c.log.String())
			}
			if sink.Value("memberlist.view.idle_keys") != 1 {
				c.Errorf("the gauge idle_keys = %v, want 1", sink.Value("memberlist.view.idle_keys"))
			}
			fix(c, first.member)
			c.within(time.Second, name, func() bool { return first.Status().Idle == 0 })
		})
	}
}

func TestJobAdvancesTheTokensAndStartsAgain(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		turns, _ := c.own("key", c.members...)
		first := next(c, turns)
		c.check(first.Advance(first.ctx, first.token-1))
		c.check(first.Advance(first.ctx, first.token))
		if v := first.View(); v.Token() != first.token+1 || first.ctx.Err() != nil || first.Advance(first.ctx, 1<<53) == nil {
			c.Fatalf("%+v after a token of the group itself; the job has %v", v, first.ctx.Err())
		}
		seen := first.token + uint64((5 * time.Minute).Microseconds())
		c.check(first.Advance(first.ctx, seen))
		first.result <- errors.New("fenced")
		if second := next(c, turns); second.token <= seen || second.token != c.members[0].View().Token() || context.Cause(first.ctx) != view.ErrHandover {
			c.Errorf("the token is %d after %d", second.token, seen)
		}
	})
}

func TestSlowJobsThatTheProgramCancelsDisturbNoOtherKey(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		b := c.runBatches(0)
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		for _, m := range c.members {
			for i := range 20 {
				go m.Own(ctx, fmt.Sprint("tenant", i), func(context.Context, uint64) error {
					<-c.Context().Done()
					return nil
				})
			}
		}
		time.Sleep(time.Minute)
		if !b.allRun() || len(b.causes) > 0 {
			c.Errorf("%d other jobs were cancelled", len(b.causes))
		}
	})
}

func TestDrainLimitsAJobThatTheProgramCancelsOnceItsKeyIsToMove(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		first := c.holder(view.Leadership)
		go first.Lead(ctx, func(context.Context, uint64) error { <-c.Context().Done(); return nil })
		time.Sleep(lease)
		first.SetStandby(true)
		time.Sleep(time.Minute)
		leader := c.holder(view.Leadership)
		if first.Status().Overdue != 1 {
			c.Errorf("Overdue = %d, want 1", first.Status().Overdue)
		}
		if leader == nil || leader == first {
			c.Errorf("the leadership has not moved to another member; status of the old leader: %+v", first.Status())
		}
	})
}

func TestRefusedJobStartsAgainAlthoughTheViewIsHighEnough(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		turns, _ := c.own("key", c.members...)
		first := next(c, turns)
		c.check(first.Advance(c.Context(), first.token))
		c.check(first.Advance(c.Context(), first.token+1))
		c.check(first.Advance(first.ctx, first.token+1))
		first.result <- errors.New("fenced")
		if second := next(c, turns); second.token != first.token+2 {
			c.Errorf("the token is %d after %d", second.token, first.token)
		}
	})
}
