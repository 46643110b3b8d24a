package memberlisttest_test

import (
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

// eventsOfN1 returns a function for NewCluster.
func eventsOfN1(events *memberlisttest.Events) func(*memberlist.Config) {
	return func(conf *memberlist.Config) {
		conf.LogOutput = io.Discard
		if conf.Name == "n1" {
			conf.Events = events
		}
	}
}

func TestClusterDetectsAKillAtOnce(t *testing.T) {
	for _, size := range testkit.Sample(t, []int{2, 3, 33, 200}, []int{2, 3, 33}) {
		synctest.Test(t, func(t *testing.T) {
			var events memberlisttest.Events
			c := memberlisttest.NewCluster(t, size, eventsOfN1(&events))
			for round := range 2 {
				killed := time.Now()
				c.Kill("n2")
				c.Wait()
				if e := events.About("n2")[2*round+1]; e.String() != "fail n2" || e.Time.Sub(killed) > 500*time.Millisecond {
					t.Errorf("among %d, kill %d: %v after %v", size, round, e, e.Time.Sub(killed))
				}
				c.Restart("n2")
				c.Wait()
			}
		})
	}
}

func TestClusterStartsAndEndsMembers(t *testing.T) {
	testkit.Slow(t)
	play := func(t *testing.T) {
		var events memberlisttest.Events
		c := memberlisttest.NewCluster(t, 3, eventsOfN1(&events))
		address := c.Add("web").LocalNode().Address()
		c.Wait()
		c.Stop("web")
		c.Wait()
		if again := c.Restart("web"); again != c.Member("web") || again.LocalNode().Address() != address {
			t.Errorf("%v has replaced the member at %s", again, address)
		}
		c.Wait()
		c.Kill("web")
		c.Wait()
		if got := fmt.Sprint(events.About("web"), len(c.Members())); got != "[join web leave web join web fail web] 3" {
			t.Errorf("events about web, and number of members = %s; want [join web leave web join web fail web] 3", got)
		}
	}
	t.Run("virtual time", func(t *testing.T) { synctest.Test(t, play) })
	t.Run("real time", play)
}

func TestClusterWaitsThroughFaults(t *testing.T) {
	type cluster = memberlisttest.Cluster[*service]
	for _, size := range testkit.Sample(t, []int{3, 8, 33}, []int{5}) {
		for name, tt := range map[string]struct {
			fault func(*cluster)
			lost  int // by n1
		}{
			"one is cut off":  {func(c *cluster) { c.Network.Partition([]string{"n2"}) }, 1},
			"two are cut off": {func(c *cluster) { c.Network.Partition([]string{"n2", "n3"}) }, 2},
			"one is paused":   {func(c *cluster) { c.Network.Pause("n2") }, 1},
			"one is mute":     {func(c *cluster) { c.Network.Cut("n2", memberlisttest.Any) }, 1},
			"one link is cut": {func(c *cluster) { c.Network.Cut("n1", "n2") }, 0},
			"one restarts":    {func(c *cluster) { c.Restart("n2") }, 0},
			"one shuts down":  {func(c *cluster) { c.Member("n2").list.Shutdown() }, 1},
			"one is added while cut off": {func(c *cluster) {
				c.Network.Partition([]string{"new"})
				c.Add("new")
			}, 0},
			"all restart during a partition": {func(c *cluster) {
				c.Network.Partition([]string{"n2", "n3"})
				for i := range size {
					c.Wait()
					c.Restart(fmt.Sprint("n", i+1))
				}
			}, 2},
		} {
			t.Run(fmt.Sprint(size, " ", name), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := memberlisttest.NewClusterOf(t, size, newService)
					tt.fault(c)
					c.Wait()
					if got := len(c.Member("n1").shards.Snapshot().Members()); got != size-tt.lost {
						t.Errorf("%d owners during the fault, want %d", got, size-tt.lost)
					}
					c.Network.Heal()
					c.Network.Resume("n2")
					c.Wait()
					for _, s := range c.Members() {
						if got := len(s.shards.Snapshot().Members()); got != len(c.Members()) {
							t.Errorf("%d owners afterwards, want %d", got, len(c.Members()))
						}
					}
				})
			})
		}
	}
}

func TestClusterMemberThatWasCutOffNeedsNoParticularSeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewCluster(t, 2, nil)
		c.Network.Partition([]string{"new"})
		c.Add("new")
		c.Kill("n1")
		c.Network.Heal()
		c.Wait("n2", "new")
	})
}

// closingService has a Close without a result.
type closingService struct {
	*service
	closed *int
}

func (s closingService) Close() { *s.closed++ }

func TestClusterClosesEachServiceOnce(t *testing.T) {
	closed := 0
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterOf(t, 3, func(conf *memberlist.Config) (closingService, error) {
			s, err := newService(conf)
			return closingService{s, &closed}, err
		})
		c.Kill("n1")
		c.Restart("n1")
		c.Stop("n2")
	})
	if closed != 4 {
		t.Errorf("%d calls of Close for 4 starts", closed)
	}
}

func TestClusterOfBuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var received atomic.Int32
		c := memberlisttest.NewClusterOf(t, 4, func(conf *memberlist.Config) (*broadcast.Bus, error) {
			return broadcast.Create(conf, broadcast.Options{Receive: func(string, []byte) { received.Add(1) }})
		})
		c.Kill("n1")
		c.Restart("n2")
		c.Wait()
		err := c.Member("n3").Send([]byte("figs"))
		time.Sleep(time.Minute)
		if err != nil || received.Load() != 2 {
			t.Errorf("%d have received the message, want 2; error %v", received.Load(), err)
		}
	})
}

func TestClusterOfSerfs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterOf(t, 4, func(list *memberlist.Config) (*serf.Serf, error) {
			conf := serf.DefaultConfig()
			conf.NodeName, conf.LogOutput, conf.MemberlistConfig = list.Name, list.LogOutput, list
			return serf.Create(conf)
		})
		c.Restart("n2")
		c.Stop("n3")
		c.Kill("n4")
		c.Wait()
		states := map[string]serf.MemberStatus{}
		for _, m := range c.Member("n1").Members() {
			states[m.Name] = m.Status
		}
		if got := fmt.Sprint(states); got != "map[n1:alive n2:alive n3:left n4:failed]" {
			t.Errorf("states = %s, want n1 and n2 alive, n3 left and n4 failed", got)
		}
	})
}

// failingTest records what a test would print.
type failingTest struct {
	testing.TB
	output  strings.Builder
	logged  string
	failure string
}

func (f *failingTest) Output() io.Writer { return &f.output }

func (f *failingTest) Logf(format string, args ...any) { f.logged += fmt.Sprintf(format, args...) }

func (f *failingTest) Fatalf(format string, args ...any) {
	f.failure = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func record(t *testing.T, test func(testing.TB)) *failingTest {
	f := new(failingTest)
	synctest.Test(t, func(t *testing.T) {
		f.TB = t
		done := make(chan struct{})
		go func() {
			defer close(done)
			test(f)
		}()
		<-done
	})
	return f
}

func TestClusterSaysWhyItFails(t *testing.T) {
	for want, test := range map[string]func(testing.TB){
		"the size -1 is negative":            func(t testing.TB) { memberlisttest.NewCluster(t, -1, nil) },
		`no member "n0", only ["n1"]`:        func(t testing.TB) { memberlisttest.NewCluster(t, 1, nil).Kill("n0") },
		`there is a member "n1" already`:     func(t testing.TB) { memberlisttest.NewCluster(t, 1, nil).Add("n1") },
		"each other:\n  n1 lists n1, n2, n3": func(t testing.TB) { memberlisttest.NewCluster(t, 3, nil).Wait("n1", "n2") },
		"n1 lists n1\n  n2 lists n2": func(t testing.TB) {
			memberlisttest.NewCluster(t, 2, func(conf *memberlist.Config) { conf.Label = conf.Name })
		},
		"keep the Name": func(t testing.TB) {
			memberlisttest.NewCluster(t, 1, func(conf *memberlist.Config) { conf.Name = "other" })
		},
		"n1 does not start: no disk": func(t testing.TB) {
			memberlisttest.NewClusterOf(t, 1, func(*memberlist.Config) (*service, error) { return nil, errors.New("no disk") })
		},
		"n1 lists n1, n2 (old metadata)": func(t testing.TB) {
			c := memberlisttest.NewCluster(t, 2, nil)
			c.Network.SetFaults(memberlisttest.Faults{Latency: time.Minute})
			go c.Member("n2").SetMeta(t.Context(), []byte("new"))
			c.Timeout = 200 * time.Millisecond
			c.Wait()
		},
	} {
		if got := record(t, test).failure; !strings.Contains(got, want) {
			t.Errorf("the failure is %q, want %q in it", got, want)
		}
	}
}

func TestClusterLogsToTheTestUnlessTheProgramChooses(t *testing.T) {
	f := record(t, func(t testing.TB) {
		c := memberlisttest.NewCluster(t, 4, func(conf *memberlist.Config) {
			switch conf.Name {
			case "n1":
				conf.Slog = slog.New(slog.DiscardHandler)
			case "n2", "n4":
				conf.Logger = log.New(io.Discard, "", 0)
			}
		})
		c.Kill("n4")
		c.Wait()
	})
	if f.failure != "" || f.output.Len() == 0 {
		t.Fatalf("%d bytes of log, and the failure %q", f.output.Len(), f.failure)
	}
	for line := range strings.Lines(f.output.String()) {
		if !strings.HasPrefix(line, "n3 ") || strings.Contains(line, "DEBUG") {
			t.Errorf("the test's log has %q, want only lines of n3, and none at DEBUG", line)
		}
	}
}

func TestClusterPointsOutAnUnknownNameInAPartition(t *testing.T) {
	f := record(t, func(t testing.TB) {
		c := memberlisttest.NewCluster(t, 2, nil)
		c.Network.Partition([]string{"node1"})
		c.Wait()
	})
	if !strings.Contains(f.logged, `names ["node1"], but the members are ["n1" "n2"]`) {
		t.Errorf("the log is %q", f.logged)
	}
}
