package memberlisttest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

// waitingFor returns a constructor that returns only once it lists size members.
func waitingFor(size int) func(*memberlist.Config, []string) (*service, error) {
	return func(conf *memberlist.Config, seeds []string) (*service, error) {
		s, err := newService(conf)
		if err != nil {
			return nil, err
		}
		if _, err := s.list.Join(seeds); err != nil {
			return nil, err
		}
		for members, err := range s.list.FollowMembers(context.Background()) {
			if err != nil || len(members) >= size {
				return s, err
			}
		}
		return nil, errors.New("FollowMembers has ended without an error")
	}
}

func TestConstructorMayWaitForOtherMembers(t *testing.T) {
	for _, size := range testkit.Sample(t, []int{3, 33}, []int{3}) {
		synctest.Test(t, func(t *testing.T) {
			c := memberlisttest.NewClusterWithSeeds(t, size, waitingFor(size))
			c.Kill("n1")
			if got := c.Restart("n1").list.NumMembers(); got != size {
				t.Errorf("n1 lists %d of %d members", got, size)
			}
		})
	}
}

// None of these services shuts its Memberlist down, so synctest panics unless the cluster does.
func TestClusterEndsAServiceThatDoesNotStart(t *testing.T) {
	for want, test := range map[string]func(testing.TB){
		"that enough members run": func(t testing.TB) { memberlisttest.NewClusterWithSeeds(t, 2, waitingFor(3)) },
		"n1 does not start": func(t testing.TB) {
			memberlisttest.NewClusterWithSeeds(t, 2, func(conf *memberlist.Config, _ []string) (*service, error) {
				return waitingFor(2)(conf, []string{"10.0.0.1:7947"})
			})
		},
		"the Memberlist of n1 is nil": func(t testing.TB) {
			memberlisttest.NewClusterOf(t, 1, func(*memberlist.Config) (closingService, error) {
				return closingService{service: new(service)}, nil
			})
		},
		"set NodeName": func(t testing.TB) {
			memberlisttest.NewClusterOf(t, 1, func(list *memberlist.Config) (*serf.Serf, error) {
				conf := serf.DefaultConfig()
				conf.MemberlistConfig = list
				return serf.Create(conf)
			})
		},
	} {
		if got := record(t, test).failure; !strings.Contains(got, want) {
			t.Errorf("the failure is %q, want %q in it", got, want)
		}
	}
}

func newSerf(list *memberlist.Config, snapshot string) (*serf.Serf, error) {
	conf := serf.DefaultConfig()
	conf.NodeName = list.Name
	conf.MemberlistConfig = list
	conf.SnapshotPath = snapshot
	return serf.Create(conf)
}

func TestClusterWithSeedsCallsNoLeave(t *testing.T) {
	f := record(t, func(t testing.TB) {
		c := memberlisttest.NewClusterWithSeeds(t, 2, func(conf *memberlist.Config, seeds []string) (*serf.Serf, error) {
			s, err := newSerf(conf, "")
			if err == nil {
				_, err = s.Join(seeds, true)
			}
			return s, err
		})
		c.Stop("n2")
		c.Wait()
	})
	if log := f.output.String(); !strings.Contains(log, "serf: EventMemberFailed: n2") {
		t.Errorf("the failure is %q, and the log:\n%s", f.failure, log)
	}
}

// serfService inherits Shutdown, and has a Close of its own.
type serfService struct {
	*serf.Serf
	calls []string
}

func (s *serfService) Close() error {
	s.calls = append(s.calls, "Close")
	return s.Leave()
}

// twoWays has a Shutdown of its own too.
type twoWays struct{ *serfService }

func (s twoWays) Shutdown() error {
	s.calls = append(s.calls, "Shutdown")
	return nil
}

func TestClusterCallsOneOfTheServicesOwnClosers(t *testing.T) {
	type member interface{ Memberlist() *memberlist.Memberlist }
	type wrapper struct{ *serfService }
	for i, tt := range []struct {
		wrap func(*serfService) member
		want string
	}{
		{func(s *serfService) member { return s }, "[Close]"},
		{func(s *serfService) member { return wrapper{s} }, "[Close]"},
		{func(s *serfService) member { return twoWays{s} }, "[Shutdown]"},
		{func(s *serfService) member { return &twoWays{s} }, "[Shutdown]"},
	} {
		var s serfService
		synctest.Test(t, func(t *testing.T) {
			memberlisttest.NewClusterWithSeeds(t, 1, func(conf *memberlist.Config, _ []string) (_ member, err error) {
				s.Serf, err = newSerf(conf, "")
				return tt.wrap(&s), err
			})
		})
		if got := fmt.Sprint(s.calls); got != tt.want {
			t.Errorf("service %d: calls of %s, want %s", i, got, tt.want)
		}
	}
}

func TestKilledSerfRecordsNoLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		c := memberlisttest.NewClusterWithSeeds(t, 2, func(conf *memberlist.Config, seeds []string) (*serfService, error) {
			s, err := newSerf(conf, filepath.Join(dir, conf.Name))
			if err == nil {
				_, err = s.Join(seeds, false)
			}
			return &serfService{Serf: s}, err
		})
		c.Kill("n2")
		snapshot, err := os.ReadFile(filepath.Join(dir, "n2"))
		if err != nil || strings.Contains(string(snapshot), "leave") {
			t.Errorf("error %v, snapshot:\n%s", err, snapshot)
		}
	})
}

type drainingService struct {
	*service
	ended map[string]error
}

func (s drainingService) Shutdown(ctx context.Context) error {
	s.ended[s.list.LocalNode().Name] = ctx.Err()
	return nil
}

func TestShutdownGetsNoTimeAfterAKill(t *testing.T) {
	ended := map[string]error{}
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterWithSeeds(t, 3, func(conf *memberlist.Config, seeds []string) (drainingService, error) {
			s, err := waitingFor(1)(conf, seeds)
			return drainingService{s, ended}, err
		})
		c.Kill("n1")
		c.Stop("n2")
	})
	if got := fmt.Sprint(ended); got != "map[n1:context deadline exceeded n2:<nil> n3:<nil>]" {
		t.Errorf("results of Shutdown = %s, want an exceeded deadline for the killed n1, and nil for n2 and n3", got)
	}
}

func TestClusterOutlastsASlowCallback(t *testing.T) {
	returned := false
	f := record(t, func(t testing.TB) {
		memberlisttest.NewCluster(t, 1, nil) // still runs when the second cluster ends
		c := memberlisttest.NewClusterOf(t, 2, func(conf *memberlist.Config) (*broadcast.Bus, error) {
			return broadcast.Create(conf, broadcast.Options{Receive: func(string, []byte) {
				time.Sleep(time.Minute)
				returned = true
			}})
		})
		if err := c.Member("n1").Send([]byte("figs")); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
	})
	if !returned || f.logged != "" {
		t.Errorf("Receive has returned: %v; the log is %q", returned, f.logged)
	}
}

func forgottenLoop(stop chan struct{}) { <-stop }

func TestClusterNamesAGoroutineThatStays(t *testing.T) {
	f := record(t, func(t testing.TB) {
		stop := make(chan struct{})
		t.Cleanup(func() { close(stop) })
		memberlisttest.NewCluster(t, 2, func(*memberlist.Config) { go forgottenLoop(stop) })
	})
	for _, want := range []string{"first of 2:", "Close or Shutdown", "forgottenLoop"} {
		if !strings.Contains(f.logged, want) {
			t.Errorf("the log is %q, want %q in it", f.logged, want)
		}
	}
}

func TestPauseEndsWithTheProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewCluster(t, 3, nil)
		c.Network.Pause("n2")
		c.Network.Pause("n3")
		c.Kill("n2")
		c.Restart("n2")
		c.Restart("n3")
		c.Wait("n1", "n2", "n3")
	})
}

func TestClusterPointsOutMistypedNames(t *testing.T) {
	f := record(t, func(t testing.TB) {
		c := memberlisttest.NewCluster(t, 1, nil)
		c.Network.Pause("a")
		c.Network.Cut("b", memberlisttest.Any)
		c.Network.SetLink("later", "c", memberlisttest.Faults{})
		c.Network.Partition([]string{"d"})
		c.Network.Heal()
		c.Add("later")
	})
	if !strings.Contains(f.logged, `["a" "b" "c" "d"], but the members were ["n1" "later"]`) {
		t.Errorf("the log is %q", f.logged)
	}
}

func TestWaitFailsWithoutARunningMember(t *testing.T) {
	f := record(t, func(t testing.TB) {
		c := memberlisttest.NewCluster(t, 1, nil)
		c.Kill("n1")
		c.Wait()
	})
	if !strings.Contains(f.failure, "no member runs") {
		t.Errorf("the failure is %q", f.failure)
	}
}

func TestWatchdogOfTheTestSeesNoTimePassAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stop := make(chan struct{})
		t.Cleanup(func() { close(stop) })
		memberlisttest.NewCluster(t, 2, nil)
		go func() {
			select {
			case <-stop:
			case <-time.After(time.Second):
				t.Error("the cleanup has waited for the test's own goroutine")
			}
		}()
	})
}

func TestClusterWithSeedsOutlastsAWorkerThatEndsByItself(t *testing.T) {
	ended := false
	synctest.Test(t, func(t *testing.T) {
		memberlisttest.NewClusterWithSeeds(t, 1, waitingFor(1))
		go func() {
			time.Sleep(time.Minute)
			ended = true
		}()
	})
	if !ended {
		t.Error("the worker has not ended")
	}
}

func TestExampleOfNewClusterWithSeeds(t *testing.T) { testRestart(t) }
