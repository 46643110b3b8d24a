package nodetest

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/memberlisttest"
)

// Leave needs the confirmation of a few members only, so each member takes a turn at being slow.
func TestLeaveWaitsUntilASlowMemberHasRemovedTheNode(t *testing.T) {
	const members = 8
	for slow := 1; slow < members; slow++ {
		synctest.Test(t, func(t *testing.T) {
			network := memberlisttest.New(memberlisttest.Options{})
			t.Cleanup(network.Close)
			nodes := Group(t, new(memberlist.MockNetwork), members, func(_ int, c *memberlist.Config) {
				c.Transport, c.Wires = network.Transport(c.Name), 2
			})
			time.Sleep(20 * time.Second)
			name := nodes[slow].LocalNode().Name
			network.Pause(name)
			time.AfterFunc(300*time.Millisecond, func() { network.Resume(name) })
			if err := nodes[0].Leave(0); err != nil {
				t.Fatal(err)
			}
			if Find(nodes[slow], "a") != nil {
				t.Errorf("%s lists the node after Leave", name)
			}
		})
	}
}

func TestTimeoutEndsTheWaitAfterAnAnnouncement(t *testing.T) {
	for name, call := range map[string]func(*memberlist.Memberlist, time.Duration) error{
		"Leave":      (*memberlist.Memberlist).Leave,
		"UpdateNode": (*memberlist.Memberlist).UpdateNode,
	} {
		for timeout := 10 * time.Millisecond; timeout < time.Second; timeout *= 2 {
			synctest.Test(t, func(t *testing.T) {
				nodes := Group(t, new(memberlist.MockNetwork), 5, nil)
				time.Sleep(20 * time.Second)
				began := time.Now()
				err := call(nodes[0], timeout)
				if took := time.Since(began); took > timeout {
					t.Errorf("%s(%v) returned %v after %v", name, timeout, err, took)
				}
			})
		}
	}
}

func TestNoProblemsAfterLeaveOrShutdown(t *testing.T) {
	for name, end := range map[string]func(*memberlist.Memberlist) error{
		"Leave":    func(m *memberlist.Memberlist) error { return m.Leave(0) },
		"Shutdown": (*memberlist.Memberlist).Shutdown,
	} {
		synctest.Test(t, func(t *testing.T) {
			m, _ := Pair(t, nil)
			layer.Of(m).Problems.Raise("test", problem.Keys, "the file is gone", 0)
			if got := m.Status().Problems(); len(got) != 1 {
				t.Fatalf("before %s: %v", name, got)
			}
			if err := end(m); err != nil {
				t.Fatal(err)
			}
			if got := m.Status().Problems(); len(got) != 0 {
				t.Errorf("after %s: %v", name, got)
			}
		})
	}
}

func TestReadinessSortsTheMembersThatHaveLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := Group(t, new(memberlist.MockNetwork), 3, nil)
		time.Sleep(20 * time.Second)
		if err := errors.Join(nodes[2].Leave(0), nodes[1].Leave(0)); err != nil {
			t.Fatal(err)
		}
		if r, err := nodes[0].Readiness(t.Context()); err != nil || !slices.Equal(r.Left, []string{"b", "c"}) {
			t.Errorf("%+v, %v", r, err)
		}
	})
}
