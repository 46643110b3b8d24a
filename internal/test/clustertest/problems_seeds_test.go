package clustertest

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/status"
)

func (s *site) list(addrs []string) { s.listed.Store(&addrs) }

// joinOnce restarts a member without seeds.Follow.
func (s *site) joinOnce(i int, addrs ...string) {
	s.must(s.lists[i].Leave(time.Minute))
	s.must(s.lists[i].Shutdown())
	s.create(i, nil)
	_, err := s.lists[i].Join(addrs)
	s.must(err)
	time.Sleep(time.Minute)
}

func (s *site) allMissASeed(cause string) {
	s.Helper()
	for _, m := range s.lists {
		if codes(m) != "seed-missing" || !strings.Contains(m.Status().ProblemLines, cause) {
			s.Errorf("want seed-missing with %q: %v", cause, m.Status())
		}
	}
}

func TestFailedSeedOfASingleJoinIsNoProblem(t *testing.T) {
	inSite(t, 3, func(s *site) {
		s.joinOnce(0, s.addrs[2])
		s.must(s.lists[2].Shutdown())
		s.staysHealthy(5*time.Minute, s.lists[0])
	})
}

func TestJoiningOnlyOneselfIsNoProblem(t *testing.T) {
	inSite(t, 1, func(s *site) {
		s.joinOnce(0, s.addrs[0])
		s.staysHealthy(5*time.Minute, s.lists[0])
	})
}

func TestOnlyListedSurvivorHasNoProblem(t *testing.T) {
	useDirectory()
	for _, once := range []bool{false, true} {
		inSite(t, 2, func(s *site) {
			defer publish("survivors", func() (all []netip.Addr) {
				for _, addr := range *s.listed.Load() {
					all = append(all, netip.MustParseAddrPort(addr).Addr())
				}
				return all
			})()
			if once {
				s.joinOnce(0, "survivors")
			}
			s.network.Partition([]string{"m1"})
			s.must(s.lists[1].Shutdown())
			s.await("isolated", 2*time.Minute)
			time.Sleep(2 * time.Minute)
			s.await("isolated", 0)
			s.list(s.addrs[:1])
			s.await("", 2*time.Minute)
			s.staysHealthy(5*time.Minute, s.lists[0])
			if score := s.lists[0].GetHealthScore(); score != 0 {
				s.Errorf("health score %d", score)
			}
		})
	}
}

func TestShutdownResetsTheProblemGauge(t *testing.T) {
	inSite(t, 2, func(s *site) {
		sink := status.NodeMetrics(s.lists[0])
		s.keysFail.Store(true)
		time.Sleep(2 * time.Minute)
		before := sink.Value("memberlist.problem")
		s.must(s.lists[0].Shutdown())
		if after := sink.Value("memberlist.problem"); before != 1 || after != 0 {
			s.Errorf("the gauge went from %v to %v", before, after)
		}
	})
}

func TestSplitByKeysIsAProblemOnBothSides(t *testing.T) {
	inSite(t, 5, func(s *site) {
		for i := range 2 {
			s.restart(i, 0, func(c *memberlist.Config) { c.KeySource, c.SecretKey = nil, []byte("another key of16") })
		}
		time.Sleep(2 * time.Minute)
		s.allMissASeed("decrypt")
	})
}

func TestLastingPartitionIsAProblemOnBothSides(t *testing.T) {
	inSite(t, 5, func(s *site) {
		s.network.Partition([]string{"m0", "m1"})
		time.Sleep(3 * time.Minute)
		s.allMissASeed("failed to join 10.1.0.")
		s.network.Heal()
		time.Sleep(time.Minute)
		s.staysHealthy(time.Minute, s.lists...)
	})
}

func TestSeedThatEndsSlowlyIsNoProblemForTenMinutes(t *testing.T) {
	inSite(t, 3, func(s *site) {
		s.must(s.lists[2].Leave(time.Minute))
		s.staysHealthy(4*time.Minute, s.lists...)
		s.must(s.lists[2].Shutdown())
		s.lists = slices.Delete(s.lists, 2, 3)
		s.staysHealthy(5*time.Minute, s.lists...)
		time.Sleep(2 * time.Minute)
		s.allMissASeed(s.addrs[2])
		s.list(s.addrs[:2])
		time.Sleep(30 * time.Second)
		s.staysHealthy(time.Minute, s.lists...)
	})
}

// After seeds.Follow has ended, nothing takes a departed member out of its last list.
func TestListThatIsNotRenewedIsHistory(t *testing.T) {
	inSite(t, 3, func(s *site) {
		s.joinOnce(0, s.addrs[1])
		s.must(s.lists[2].Leave(time.Minute))
		s.must(s.lists[2].Shutdown())
		s.list(s.addrs[:2])
		time.Sleep(time.Minute)
		_, err := layer.Of(s.lists[0]).LookupSeeds(s.Context(), s.addrs)
		s.must(err)
		s.staysHealthy(12*time.Minute, s.lists[0])
	})
}

func TestListThatIsNotRenewedDoesNotHideIsolation(t *testing.T) {
	inSite(t, 2, func(s *site) {
		s.joinOnce(0, s.addrs[1])
		_, err := layer.Of(s.lists[0]).LookupSeeds(s.Context(), s.addrs)
		s.must(err)
		time.Sleep(10 * time.Minute)
		s.must(s.lists[1].Shutdown())
		s.await("isolated", 2*time.Minute)
	})
}

func TestOnlySeedBehindAHostNameIsCutOff(t *testing.T) {
	useDirectory()
	inSite(t, 3, func(s *site) {
		defer publish("h1", func() []netip.Addr { return []netip.Addr{netip.MustParseAddrPort(s.addrs[2]).Addr()} })()
		s.joinOnce(0, "h1")
		s.network.Partition([]string{"m2"})
		time.Sleep(3 * time.Minute)
		if codes(s.lists[0]) != "no-seed" {
			s.Errorf("want no-seed: %v", s.lists[0].Status())
		}
	})
}
