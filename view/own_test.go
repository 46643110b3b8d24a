package view_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/view"
)

func TestLeaderThatIsCutOffStopsBeforeTheNextBegins(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		turns, results := c.own(view.Leadership, c.members...)
		first := next(c, turns)
		c.network.Partition([]string{first.name})
		next(c, first.ctx.Done())
		if left := first.Status().LeaseLeft; left != lease/10 || context.Cause(first.ctx) != view.ErrLost || len(turns) > 0 {
			c.Errorf("cancelled %v before the lease ends, with %v", left, context.Cause(first.ctx))
		}
		first.result <- errors.New("fenced")
		second := next(c, turns)
		if second.token <= first.token {
			c.Errorf("the next leader's token is %d, want more than %d", second.token, first.token)
		}
		if c.holder(view.Leadership) != second.member {
			c.Errorf("the job runs on %s, which does not hold the leadership", second.name)
		}
		if len(results) > 0 {
			c.Errorf("%d calls of Own have ended, want 0", len(results))
		}
		if !c.logged("fenced") {
			c.Errorf("the log lacks the job's error, fenced:\n%s", c.log.String())
		}
	})
}

func TestLeaveWaitsForTheJobAndThenHandsOver(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		turns, results := c.own(view.Leadership, c.members...)
		first, left := next(c, turns), make(chan error, 1)
		go func() { left <- first.Leave(c.Context()) }()
		time.Sleep(lease + time.Second)
		if first.ctx.Err() == nil || len(turns)+len(left) > 0 {
			c.Fatal("the job is not cancelled, or not waited for")
		}
		first.result <- nil
		returned := time.Now()
		if took := next(c, turns).began.Sub(returned); took > 200*ms {
			c.Errorf("the next leader begins after %v", took)
		}
		c.check(next(c, left))
		if next(c, results) != memberlist.ErrLeft {
			c.Error("Own does not return ErrLeft")
		}
	})
}

// keyOf returns a key that the first of these members owns in a view of all of them.
func keyOf(names ...string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(i); (&view.View{Members: names}).Owners(key, 1)[0] == names[0] {
			return key
		}
	}
}

func TestKeyMovesWhenItsJobReturnsOrItsLeaseEnds(t *testing.T) {
	for _, returns := range []bool{true, false} {
		inBubble(t, 3, func(c *cluster) {
			c.boot(3)
			key := keyOf("new", "m0", "m1", "m2")
			turns, _ := c.own(key, c.members...)
			first := next(c, turns)
			turns, _ = c.own(key, c.start("new"))
			next(c, first.ctx.Done())
			time.Sleep(time.Second)
			if len(turns) > 0 {
				c.Fatal("two jobs run")
			}
			if returns {
				first.result <- nil
				c.within(20*ms, "the move", func() bool { return len(turns) > 0 && c.whole() })
				return
			}
			next(c, turns)
			if first.Status().LeaseLeft > 0 {
				c.Fatal("the key has moved within the lease")
			}
			time.Sleep(time.Minute)
			if slices.Contains(first.View().Members, first.name) {
				c.Fatalf("members = %q, want %s removed, whose job does not return", first.View().Members, first.name)
			}
			if !c.logged("has not returned") {
				c.Fatalf("the log lacks \"has not returned\":\n%s", c.log.String())
			}
			first.result <- nil
			c.within(lease, "the return", c.whole)
		})
	}
}

func TestJobThatOutlastsALapseCostsTheLeadership(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		turns, _ := c.own(view.Leadership, c.members...)
		first := next(c, turns)
		c.network.Partition([]string{"m0"}, []string{"m1"}) // no side can make a view
		time.Sleep(lease)
		c.network.Heal()
		if next(c, turns).member == first.member || first.ctx.Err() == nil {
			c.Error("the job runs twice")
		}
	})
}

func TestCallsForOneKeyTakeTurns(t *testing.T) {
	inBubble(t, 1, func(c *cluster) {
		m := c.start("only")
		turns, results := c.own("key", m, m)
		first, failure := next(c, turns), errors.New("failure")
		time.Sleep(lease)
		if len(turns) > 0 {
			c.Fatal("two jobs run")
		}
		first.result <- failure
		if next(c, results) != failure {
			c.Error("Own does not return the error")
		}
		next(c, turns).result <- nil
		time.Sleep(lease)
		if len(turns)+len(results) > 0 {
			c.Error("a job that is done is called again, or ends Own")
		}
		m.list.Shutdown()
		if next(c, results) != memberlist.ErrShutdown || m.Leave(c.Context()) != memberlist.ErrShutdown || c.holder("key") != nil {
			c.Error("the group outlives its Memberlist")
		}
	})
}

func TestOwnersNamesTheHolderAndItsHeir(t *testing.T) {
	inBubble(t, 5, func(c *cluster) {
		c.boot(5)
		before := c.members[0].View()
		victim := c.holder(view.Leadership)
		c.kill(victim)
		c.within(4500*ms, "holders", c.whole)
		for i, key := 0, view.Leadership; i < 100; i, key = i+1, fmt.Sprint(i) {
			owners := slices.DeleteFunc(before.Owners(key, 2), func(name string) bool { return name == victim.name })
			if got := c.holder(key); got == nil || got.name != owners[0] || len(before.Owners(key, 99)) != 5 {
				c.Errorf("%q: the holder is not the first of %v", key, owners)
			}
		}
	})
}

// Two releases must agree on the owners.
func TestOwnersNeverChange(t *testing.T) {
	v := &view.View{Members: []string{"a", "b", "c", "d", "e", "f", "g", "h"}}
	if got, want := fmt.Sprint(v.Owners("jobs", 8), v.Owners("ключ", 8)), "[f a e b d c g h] [b h g f a d c e]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if (*view.View)(nil).Owners("a", 1) != nil || v.Owners("a", -1) != nil {
		t.Error("owners from nowhere")
	}
}

func TestOwnsAllocatesNothing(t *testing.T) {
	inBubble(t, 1, func(c *cluster) {
		c.boot(1)
		if n := testing.AllocsPerRun(100, func() { c.members[0].Owns("key") }); n != 0 || c.holder("key") == nil {
			c.Errorf("%v allocations", n)
		}
	})
}

func TestOwnRefusesANilFunction(t *testing.T) {
	inBubble(t, 1, func(c *cluster) {
		if c.start("only").Own(c.Context(), "key", nil) == nil {
			c.Error("no error")
		}
	})
}

func TestAdvanceToALowerTokenKeepsTheJob(t *testing.T) {
	inBubble(t, 1, func(c *cluster) {
		c.boot(1)
		turns, _ := c.own("key", c.members...)
		job := next(c, turns)
		c.check(job.Advance(job.ctx, job.token-1))
		c.check(context.Cause(job.ctx))
	})
}
