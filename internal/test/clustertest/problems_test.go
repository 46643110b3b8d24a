package clustertest

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/seeds"
	"github.com/swimguard/memberlist/status"
)

// site is a cluster whose members keep their addresses, and follow all of them as seeds. The faults hit m0.
type site struct {
	*testing.T
	network *memberlisttest.Network
	lists   []*memberlist.Memberlist
	logs    []*nodetest.LogLines
	addrs   []string
	keys    atomic.Pointer[[][]byte]

	dropsInbound, dropsOutbound, dropsIdleConns, refused, keysFail, noFiles atomic.Bool

	listed    atomic.Pointer[[]string] // the seeds; at first addrs
	m0Outside bool                     // so the others may have seed-missing about m0
}

// firewall drops new TCP connections in one direction, and keeps the established ones.
type firewall struct {
	*memberlisttest.Transport
	site  *site
	index int
}

func (f firewall) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if f.site.noFiles.Load() && f.index == 0 {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("socket", syscall.EMFILE)}
	}
	if s := f.site; s.dropsInbound.Load() && to.Addr == s.addrs[0] || s.dropsOutbound.Load() && f.index == 0 {
		time.Sleep(timeout)
		return nil, os.ErrDeadlineExceeded
	}
	return f.Transport.DialAddressTimeout(to, timeout)
}

func (f firewall) NotifyAlive(n *memberlist.Node) error {
	if f.site.refused.Load() && f.index > 0 && n.Name == "m0" {
		return os.ErrPermission
	}
	return nil
}

func inSite(t *testing.T, n int, f func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{T: t, lists: make([]*memberlist.Memberlist, n)}
		s.network = memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})
		t.Cleanup(func() { s.network.Close(); time.Sleep(time.Minute) })
		s.listed.Store(&s.addrs)
		s.keys.Store(&[][]byte{[]byte("0123456789abcdef")})
		for i := range n {
			s.addrs, s.logs = append(s.addrs, fmt.Sprintf("10.1.0.%d:7946", i+1)), append(s.logs, new(nodetest.LogLines))
		}
		for i := range n {
			s.create(i, nil)
		}
		for i := range n {
			s.follow(i)
		}
		s.staysHealthy(time.Minute, s.lists...)
		f(s)
	})
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) create(i int, change func(*memberlist.Config)) {
	c := memberlist.DefaultLANConfig()
	c.Name, c.LogOutput, c.Wires = fmt.Sprint("m", i), s.logs[i], 2
	transport, err := s.network.TransportAt(c.Name, netip.MustParseAddrPort(s.addrs[i]))
	s.must(err)
	c.Transport, c.Alive = firewall{transport, s, i}, firewall{transport, s, i}
	c.DisableTcpPingsForNode = func(name string) bool { return s.dropsIdleConns.Load() && (i == 0 || name == "m0") }
	c.KeySource = func(context.Context) ([][]byte, error) {
		if i == 0 && s.keysFail.Load() {
			return nil, os.ErrNotExist
		}
		return *s.keys.Load(), nil
	}
	if change != nil {
		change(c)
	}
	m, err := memberlist.Create(c)
	s.must(err)
	s.lists[i] = m
	s.Cleanup(func() { m.Shutdown() })
}

func (s *site) follow(i int) {
	go seeds.Follow(s.Context(), s.lists[i], func(context.Context) ([]string, error) { return *s.listed.Load(), nil })
	time.Sleep(time.Second)
}

func (s *site) restart(i int, down time.Duration, change func(*memberlist.Config)) {
	s.must(s.lists[i].Leave(time.Minute))
	s.must(s.lists[i].Shutdown())
	s.staysHealthy(down, s.lists...)
	s.create(i, change)
	s.follow(i)
}

func codes(m *memberlist.Memberlist) string {
	var all []string
	for _, p := range m.Status().Problems() {
		all = append(all, p.Code)
	}
	return strings.Join(all, " ")
}

func (s *site) staysHealthy(d time.Duration, lists ...*memberlist.Memberlist) {
	s.Helper()
	for range d / time.Second {
		time.Sleep(time.Second)
		for _, m := range lists {
			missesM0 := s.m0Outside && codes(m) == "seed-missing" && strings.Contains(m.Status().ProblemLines, s.addrs[0])
			if codes(m) != "" && !missesM0 {
				s.Fatalf("status = %v, want no problem", m.Status())
			}
		}
	}
}

// await waits until m0 has exactly these problems. The others must stay healthy.
func (s *site) await(want string, within time.Duration) {
	s.Helper()
	began := time.Now()
	for ; codes(s.lists[0]) != want; s.staysHealthy(time.Second, s.lists[1:]...) {
		if time.Since(began) > within {
			s.Fatalf("want %q: %v", want, s.lists[0].Status())
		}
	}
	s.Logf("%q after %v", want, time.Since(began))
}

func TestFaultIsNamedEverywhereAndClears(t *testing.T) {
	testkit.Long(t)
	const anyone = memberlisttest.Any
	link := func(from, to string, f memberlisttest.Faults) func(*site, bool) {
		return func(s *site, on bool) {
			s.network.ResetLink(from, to)
			if on {
				s.network.SetLink(from, to, f)
			}
		}
	}
	setting := func(change func(*memberlist.Config)) func(*site, bool) {
		return func(s *site, on bool) {
			s.restart(0, time.Second, func(c *memberlist.Config) {
				if on {
					change(c)
				}
			})
		}
	}
	// Members choose the peer of a push/pull at random. None chooses m0 in this time in one run of
	// 10⁹.
	const nextInbound = 10 * time.Minute
	for _, tt := range []struct {
		name, code string
		within     time.Duration
		set        func(s *site, on bool)
	}{
		{"inbound UDP", "udp-blocked", time.Minute, link(anyone, "m0", memberlisttest.Faults{Loss: 1})},
		{"UDP after a restart", "udp-blocked", time.Minute, func(s *site, on bool) {
			if on {
				s.restart(0, 5*time.Second, nil)
				time.Sleep(10 * time.Second)
			}
			link(anyone, "m0", memberlisttest.Faults{Loss: 1})(s, on)
		}},
		{"heavy loss", "udp-blocked", time.Minute, link(anyone, "m0", memberlisttest.Faults{Loss: 0.98})},
		{"outbound UDP", "udp-blocked", time.Minute, link("m0", anyone, memberlisttest.Faults{Loss: 1})},
		{"outbound TCP", "tcp-blocked", time.Minute, func(s *site, on bool) { s.dropsOutbound.Store(on) }},
		{"no file descriptors", "socket-error", time.Minute, func(s *site, on bool) {
			s.noFiles.Store(on)
			s.dropsInbound.Store(on)
		}},
		{"inbound TCP", "tcp-blocked", nextInbound, func(s *site, on bool) { s.dropsInbound.Store(on) }},
		{"crash detection", "slow-crash-detection", time.Minute, func(s *site, on bool) {
			s.dropsIdleConns.Store(on)
			if on {
				s.restart(0, time.Second, nil)
			}
		}},
		{"key source", "key-error", time.Minute, func(s *site, on bool) { s.keysFail.Store(on) }},
		{"partition", "isolated", time.Minute, func(s *site, on bool) {
			s.network.Heal()
			if on {
				s.network.Partition([]string{"m0"})
			}
		}},
		{"refused by the others", "not-listed", time.Minute, func(s *site, on bool) {
			s.refused.Store(on)
			if on {
				s.restart(0, 2*time.Minute, nil)
			}
		}},
		{"label", "join-failed", time.Minute, setting(func(c *memberlist.Config) { c.Label = "green" })},
		{"plaintext", "weak-protection", 0, setting(func(c *memberlist.Config) { c.GossipVerifyIncoming = false })},
		{"zone", "no-zone", time.Minute, setting(func(c *memberlist.Config) { c.Zone = func(*memberlist.Node) string { return "" } })},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inSite(t, 5, func(s *site) {
				s.m0Outside = tt.code == "isolated" || tt.code == "join-failed"
				tt.set(s, true)
				m := s.lists[0]
				sink, page := status.NodeMetrics(m), status.New(m, status.Options{})
				defer page.Close()
				s.await(tt.code, tt.within)
				s.staysHealthy(3*time.Minute, s.lists[1:]...)
				s.await(tt.code, 0)
				var scrape strings.Builder
				s.must(page.WriteMetrics(&scrape))
				own := m.Status()
				if strings.Contains(own.String(), "healthy") {
					s.Errorf("status = %v, want it not to say healthy", own)
				} else if own.Problems()[0].Remedy == "" {
					s.Errorf("the problem %+v has no remedy", own.Problems()[0])
				}
				if sink.Value("memberlist.problem") != 1 {
					s.Errorf("the metric memberlist.problem = %v, want 1", sink.Value("memberlist.problem"))
				}
				if !strings.Contains(scrape.String(), `memberlist_problem{code="`+tt.code+`"} 1`) {
					s.Errorf("the scrape lacks memberlist_problem = 1 for %s:\n%s", tt.code, &scrape)
				}
				if strings.Count(s.logs[0].Text(), "Problem "+tt.code+":") != 1 {
					s.Errorf("the log must name the problem %s once:\n%s", tt.code, s.logs[0].Text())
				}
				tt.set(s, false)
				s.await("", tt.within)
				s.m0Outside = false
				s.staysHealthy(2*time.Minute, s.lists...)
				if m == s.lists[0] && sink.Value("memberlist.problem") != 0 {
					s.Error("the gauge stays")
				}
			})
		})
	}
}

func TestRoutineOperationsRaiseNoProblemAndNoWarning(t *testing.T) {
	sizes := []int{2, 3, 6}
	for _, n := range testkit.SampleUnlessRace(t, sizes, sizes[:2]) {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			inSite(t, n, func(s *site) {
				for _, down := range []time.Duration{0, 3 * time.Second, 30 * time.Second} {
					for i := range n {
						s.restart(i, down, nil)
						s.staysHealthy(5*time.Second, s.lists...)
					}
				}
				old, next := (*s.keys.Load())[0], []byte("the following 16")
				for _, keys := range [][][]byte{{old, next}, {next, old}, {next}} {
					s.keys.Store(&keys)
					s.staysHealthy(70*time.Second, s.lists...)
				}
				for _, log := range s.logs {
					for line := range strings.Lines(log.Text()) {
						if strings.Contains(line, "[WARN]") || strings.Contains(line, "[ERR]") {
							s.Errorf("routine operations logged %q, want no warning or error", line)
						}
					}
				}
			})
		})
	}
}

func TestPacketLossAndACrashElsewhereAreNoProblem(t *testing.T) {
	inSite(t, 6, func(s *site) {
		s.network.SetFaults(memberlisttest.Faults{Latency: time.Millisecond, Loss: 0.1})
		s.network.Partition([]string{"m0"})
		s.list(s.addrs[1:])
		s.staysHealthy(10*time.Minute, s.lists[1:]...)
	})
}

func TestIdentityCertificateWarnsInItsLastWeek(t *testing.T) {
	inSite(t, 2, func(s *site) {
		const week = 7 * 24 * time.Hour
		id := &memberlist.Identity{Key: nodetest.OwnKey(1)}
		id.Certificate, _ = memberlist.SignMember(nodetest.OwnKey(0), "", "m0", nodetest.PublicKeyOf(id.Key), time.Now().Add(week+2*time.Minute))
		s.restart(0, 0, func(c *memberlist.Config) { c.Identity = id })
		sink := status.NodeMetrics(s.lists[0])
		s.staysHealthy(time.Minute, s.lists...)
		s.await("certificate-expiry", time.Minute)
		if left := time.Duration(sink.Value("memberlist.certificate.seconds_left")) * time.Second; (left - week).Abs() > 10*time.Second {
			s.Errorf("the gauge has %v", left)
		}
	})
}

func TestStartNamesTheProtection(t *testing.T) {
	inSite(t, 2, func(s *site) {
		s.restart(0, 0, func(c *memberlist.Config) {
			c.KeySource, c.Identity = nil, &memberlist.Identity{Key: nodetest.OwnKey(1), Require: true}
		})
		for _, want := range []string{"encryption on, without replay protection; identities off", "encryption off; identities required", "Problem weak-protection: it requires identities"} {
			if !strings.Contains(s.logs[0].Text(), want) {
				s.Errorf("no %q in\n%s", want, s.logs[0].Text())
			}
		}
	})
}

func TestHiddenMemberSaysSo(t *testing.T) {
	inSite(t, 4, func(s *site) {
		for range 6 {
			s.must(s.lists[0].Shutdown())
			time.Sleep(10 * time.Second)
			s.create(0, nil)
			s.follow(0)
			time.Sleep(5 * time.Second)
		}
		s.await("not-listed", time.Minute)
		for s.lists[1].NumMembers() < 4 {
			time.Sleep(time.Second)
		}
		s.await("", time.Minute)
	})
}

// slowState makes the push/pulls of its node time out, as a wrong MTU would, while pings work.
type slowState struct {
	memberlist.NopDelegate
	slow atomic.Bool
}

func (d *slowState) LocalState(bool) []byte {
	if d.slow.Load() {
		time.Sleep(3 * time.Second)
	}
	return nil
}

func TestFailingSyncsAreAProblem(t *testing.T) {
	inSite(t, 2, func(s *site) {
		d := new(slowState)
		s.restart(0, 0, func(c *memberlist.Config) { c.TCPTimeout = time.Second })
		s.restart(1, 0, func(c *memberlist.Config) { c.Delegate = d })
		s.lists = s.lists[:1] // in a pair both have the problem
		d.slow.Store(true)
		s.await("sync-failed", 2*time.Minute)
		d.slow.Store(false)
		s.await("", time.Minute)
	})
}

func TestScaleDownAfterAnOldCrashIsNoProblem(t *testing.T) {
	inSite(t, 4, func(s *site) {
		s.must(s.lists[0].Leave(time.Minute))
		s.must(s.lists[0].Shutdown())
		s.create(0, nil)
		_, err := s.lists[0].Join(s.addrs[1:2])
		s.must(err)
		s.staysHealthy(time.Minute, s.lists[0])
		s.must(s.lists[3].Shutdown())
		for _, m := range s.lists[1:3] {
			s.staysHealthy(2*time.Minute, s.lists[0])
			s.must(m.Leave(time.Minute))
			s.must(m.Shutdown())
		}
		s.staysHealthy(5*time.Minute, s.lists[0])
	})
}
