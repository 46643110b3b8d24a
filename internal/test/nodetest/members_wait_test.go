package nodetest

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
)

func TestNegativeMembersWaitShowsOnlyDeliveredChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		d := &UserDelegate{}
		c := MockConfig(&network, "a")
		c.Events = d
		c.MembersWait = -1
		a, b := Start(t, c), Start(t, MockConfig(&network, "b"))
		release := make(chan struct{})
		d.SetOn(func(string) { <-release })
		Join(t, b, a)
		synctest.Wait() // a is inside NotifyJoin
		if a.NumMembers() != 1 || len(a.Members()) != 1 || a.Status().EventBacklog != 0 {
			t.Errorf("before delivery: %d members, backlog %d", a.NumMembers(), a.Status().EventBacklog)
		}
		b.UpdateNode(0)
		synctest.Wait()
		b.Leave(0)
		time.Sleep(time.Second)
		if a.NumMembers() != 1 || a.Status().EventBacklog == 0 {
			t.Errorf("still before delivery: %d members, backlog %d", a.NumMembers(), a.Status().EventBacklog)
		}
		release <- struct{}{} // NotifyJoin returns; a is now inside NotifyLeave
		synctest.Wait()
		if a.NumMembers() != 2 {
			t.Errorf("after the join was delivered: %d members", a.NumMembers())
		}
		close(release)
		synctest.Wait()
		if a.NumMembers() != 1 || a.Status().EventBacklog != 0 {
			t.Errorf("in the end: %d members, backlog %d", a.NumMembers(), a.Status().EventBacklog)
		}
		if calls := d.Take(); !slices.Equal(calls, []string{"NotifyJoin a", "NotifyJoin b", "NotifyLeave b"}) {
			t.Errorf("calls %q", calls)
		}
	})
}

func TestListedMembersAreSetUp(t *testing.T) {
	for _, tt := range []struct {
		name       string
		wait, dial time.Duration
		sharesLock bool
	}{
		{name: "default", dial: 500 * time.Millisecond},
		{name: "raised", wait: 5 * time.Second, dial: 3 * time.Second},
		{name: "shared lock", wait: -1, dial: 2 * time.Millisecond, sharesLock: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			clients := map[string]bool{"a": true}
			a := startWith(t, func(n *memberlist.Node) {
				time.Sleep(tt.dial)
				mu.Lock()
				defer mu.Unlock()
				clients[n.Name] = true
			})
			ConfigOf(a).MembersWait = tt.wait
			missing := 0
			request := func() {
				members := a.Members()
				mu.Lock()
				defer mu.Unlock()
				if tt.sharesLock {
					members = a.Members()
				}
				for _, n := range members {
					if !clients[n.Name] {
						missing++
					}
				}
			}
			for i := range 8 {
				Feed(a, Alive(CrowdMember(i, 1)))
			}
			var callers sync.WaitGroup
			for range 4 {
				callers.Go(func() {
					for range 100 {
						request()
						time.Sleep(tt.dial / 10)
					}
				})
			}
			callers.Wait()
			if missing > 0 || a.NumMembers() != 9 {
				t.Errorf("%s: %d requests found no client; %d members", tt.name, missing, a.NumMembers())
			}
		})
	}
}

func TestFirstWaitThatTimesOutIsLoggedOnce(t *testing.T) {
	for configured, limits := range map[time.Duration][]time.Duration{
		0:               {time.Second, time.Second, time.Second},
		3 * time.Second: {3 * time.Second, 3 * time.Second, 3 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			c := MockConfig(new(memberlist.MockNetwork), "a")
			Quiet(c)
			c.Logger, c.LogOutput = nil, &log
			c.MembersWait = configured
			c.Events = JoinFunc(func(*memberlist.Node) { time.Sleep(5 * time.Second) })
			a := Start(t, c)
			for i, limit := range limits {
				Feed(a, Alive(CrowdMember(i, 1)))
				synctest.Wait()
				began := time.Now()
				if n := a.NumMembers(); n != i+2 || time.Since(began) != limit {
					t.Errorf("MembersWait %v, join %d: %d members after %v", configured, i, n, time.Since(began))
				}
				time.Sleep(5 * time.Minute)
			}
			a.Shutdown()
			if strings.Count(log.String(), "set MembersWait to -1") != 1 {
				t.Errorf("want one warning with the fix:\n%s", &log)
			}
		})
	}
}

func TestOneSlowCallbackShortensTheWaitOnlyForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dialing atomic.Int64
		c := MockConfig(new(memberlist.MockNetwork), "a")
		Quiet(c)
		c.Events = JoinFunc(func(*memberlist.Node) { time.Sleep(time.Duration(dialing.Load())) })
		a := Start(t, c)
		for i, step := range []struct{ callback, wait, pause time.Duration }{
			{2 * time.Second, time.Second, 30 * time.Second},
			{300 * time.Millisecond, 100 * time.Millisecond, 61 * time.Second},
			{300 * time.Millisecond, 300 * time.Millisecond, 0},
		} {
			dialing.Store(int64(step.callback))
			Feed(a, Alive(CrowdMember(i, 1)))
			synctest.Wait()
			began := time.Now()
			a.Members()
			if time.Since(began) != step.wait {
				t.Errorf("join %d: Members has waited %v, want %v", i, time.Since(began), step.wait)
			}
			time.Sleep(step.pause)
		}
	})
}
