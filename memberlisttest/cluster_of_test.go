package memberlisttest_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

// closesOnce has a goroutine, and panics in a second Shutdown.
type closesOnce struct {
	*service
	done  chan struct{}
	calls *int
}

func (s closesOnce) Shutdown(context.Context) {
	*s.calls++
	close(s.done)
}

func TestClusterOfLeavesShutdownWithAContextToTheTest(t *testing.T) {
	calls := 0
	f := record(t, func(t testing.TB) {
		s := closesOnce{done: make(chan struct{}), calls: &calls}
		t.Cleanup(func() { s.Shutdown(context.Background()) })
		c := memberlisttest.NewClusterOf(t, 1, func(conf *memberlist.Config) (_ closesOnce, err error) {
			s.service, err = newService(conf)
			go func() { <-s.done }()
			return s, err
		})
		c.Kill("n1")
	})
	if calls != 1 || f.failure != "" {
		t.Errorf("%d calls, and the failure %q", calls, f.failure)
	}
	const advice = "Use NewClusterWithSeeds if that method takes a context"
	if !strings.Contains(f.logged, advice) {
		t.Errorf("the log lacks %q:\n%s", advice, f.logged)
	}
}

// returnsEarly ends its worker only after a successful Leave.
type returnsEarly struct {
	*service
	endWorker func()
}

func (s returnsEarly) Close() error {
	if err := s.list.Leave(time.Minute); err != nil {
		return err
	}
	s.endWorker()
	return nil
}

func TestClusterOfLetsAKilledServiceCallLeave(t *testing.T) {
	for _, size := range testkit.Sample(t, []int{3, 33}, []int{3}) {
		synctest.Test(t, func(t *testing.T) {
			hasEnded := false
			c := memberlisttest.NewClusterOf(t, size, func(conf *memberlist.Config) (returnsEarly, error) {
				s, err := newService(conf)
				return returnsEarly{s, func() { hasEnded = true }}, err
			})
			_, events := c.Member("n2").list.Subscribe(t.Context())
			c.Kill("n1")
			if !hasEnded {
				t.Error("Leave has failed")
			}
			for e, err := range events {
				if err != nil || e.Node.State == memberlist.StateLeft {
					t.Fatalf("n2 has got %v and the error %v, want a failure of n1", e, err)
				}
				if e.Event == memberlist.NodeLeave {
					break
				}
			}
		})
	}
}

func TestAdviceNamesTheCloserThatHasFailed(t *testing.T) {
	f := record(t, func(t testing.TB) {
		ctx, cancel := context.WithCancel(context.Background())
		t.Cleanup(cancel)
		c := memberlisttest.NewClusterWithSeeds(t, 1, func(conf *memberlist.Config, _ []string) (returnsEarly, error) {
			s, err := newService(conf)
			go func() { <-ctx.Done() }()
			return returnsEarly{s, cancel}, err
		})
		c.Kill("n1")
	})
	if want := "the Close of n1 has returned: memberlist: shut down"; !strings.Contains(f.logged, want) {
		t.Errorf("the log lacks %q:\n%s", want, f.logged)
	}
}

type slowToClose struct{ *service }

func (slowToClose) Close() { time.Sleep(10 * time.Minute) }

func TestClusterOfWaitsForASlowService(t *testing.T) {
	f := record(t, func(t testing.TB) {
		memberlisttest.NewClusterOf(t, 1, func(conf *memberlist.Config) (slowToClose, error) {
			time.Sleep(10 * time.Minute)
			s, err := newService(conf)
			return slowToClose{s}, err
		})
	})
	for _, want := range []string{"use NewClusterWithSeeds", "Close of n1 has not returned"} {
		if f.failure != "" || !strings.Contains(f.logged, want) {
			t.Errorf("the failure is %q; want %q in the log %q", f.failure, want, f.logged)
		}
	}
}

func TestWaitPassesWhileAllMembersArePaused(t *testing.T) {
	f := record(t, func(t testing.TB) {
		c := memberlisttest.NewCluster(t, 1, nil)
		c.Network.Pause("n1")
		c.Wait()
	})
	if f.failure != "" {
		t.Errorf("Wait failed with %q, want it to pass", f.failure)
	}
}

// serfClosesOnce inherits Shutdown, and panics in a second Close.
type serfClosesOnce struct {
	*serf.Serf
	done chan struct{}
}

func (s serfClosesOnce) Close() { close(s.done) }

func TestTestMayCloseItsServiceItself(t *testing.T) {
	f := record(t, func(t testing.TB) {
		c := memberlisttest.NewClusterOf(t, 1, func(conf *memberlist.Config) (serfClosesOnce, error) {
			s, err := newSerf(conf, "")
			return serfClosesOnce{s, make(chan struct{})}, err
		})
		c.Stop("n1")
		c.Member("n1").Close()
	})
	if f.failure != "" {
		t.Errorf("the failure is %q, and the log:\n%s", f.failure, f.output.String())
	}
}

func TestWorkerOfAMemberSeesNoTimePassAfterTheTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stop := make(chan struct{})
		t.Cleanup(func() { close(stop) })
		memberlisttest.NewCluster(t, 1, func(*memberlist.Config) {
			go func() {
				select {
				case <-stop:
				case <-time.After(time.Minute):
					t.Error("the cleanup has waited for the worker")
				}
			}()
		})
	})
}

func TestServiceWithAWrongNameIsClosed(t *testing.T) {
	calls := 0
	f := record(t, func(t testing.TB) {
		memberlisttest.NewClusterWithSeeds(t, 1, func(conf *memberlist.Config, _ []string) (closesOnce, error) {
			conf.Name = "other"
			inner, err := newService(conf)
			s := closesOnce{inner, make(chan struct{}), &calls}
			go func() { <-s.done }()
			return s, err
		})
	})
	if calls != 1 || !strings.Contains(f.failure, "keep the Name") {
		t.Errorf("%d calls, and the failure is %q", calls, f.failure)
	}
}
