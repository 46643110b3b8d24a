package tlstransport

import (
	"context"
	"crypto/tls"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/test/hubtest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

func open(s *hubtest.Socket, conf *tls.Config) memberlist.NodeAwareTransport {
	return hubtest.Must(New(Config{Listener: s, Dial: s.Dial, TLS: conf, Verify: VerifyName}))
}

func openPlain(s *hubtest.Socket, _ *tls.Config) memberlist.NodeAwareTransport {
	return hubtest.Must(New(Config{Listener: s, Dial: s.Dial, Plain: true}))
}

func listen() net.Listener { return hubtest.Must(net.Listen("tcp", "127.0.0.1:0")) }

func TestSuiteOnSockets(t *testing.T) {
	testkit.Slow(t)
	authority := hubtest.NewAuthority()
	var all sync.WaitGroup
	defer all.Wait()
	for kind, conf := range map[string]func(name string) Config{
		"plain": func(string) Config { return Config{Listener: listen(), Plain: true} },
		"TLS": func(name string) Config {
			return Config{Listener: listen(), TLS: authority.Config(name), Verify: VerifyName}
		},
		"on the port of Old": func(name string) Config {
			old := hubtest.Must(memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}}))
			return Config{Old: old, TLS: authority.Config(name)}
		},
	} {
		all.Go(func() { // all at once, because the suite mostly waits
			t.Run(kind, func(t *testing.T) {
				memberlisttest.TestTransport(t, func(t *testing.T, name string) memberlist.Transport { return hubtest.Must(New(conf(name))) })
			})
		})
	}
}

func TestBadCertificatesAreReportedAtBothEnds(t *testing.T) {
	hubtest.Run(t, open, hubtest.BadCertificates)
}

func TestLabelAndKeysStillApply(t *testing.T) { hubtest.Run(t, open, hubtest.LabelAndKeys) }

func TestVersion2AndIdentitiesStillApply(t *testing.T) {
	hubtest.Run(t, open, hubtest.AllLocks)
	hubtest.Run(t, openPlain, hubtest.AllLocks)
}

func TestSourceIsTheHostOfTheConnection(t *testing.T) { hubtest.Run(t, open, hubtest.Source) }

func TestConnectionsEndWithTheirCertificates(t *testing.T) { hubtest.Run(t, open, hubtest.Expiry) }

func TestCallbacksRenewBesideCertificates(t *testing.T) {
	hubtest.Run(t, open, hubtest.RenewalBesideCertificates)
}

func TestRenewalLosesNoPacket(t *testing.T) { hubtest.Run(t, open, hubtest.Handover) }

func TestBusyConnectionsAreVerifiedAgain(t *testing.T) { hubtest.Run(t, open, hubtest.Revocation) }

func TestConnectionsReturnAfterAPartition(t *testing.T) { hubtest.Run(t, open, hubtest.Partition) }

func TestDeadConnectionsAreReplaced(t *testing.T) { hubtest.Run(t, open, hubtest.HostRestart) }

func TestBurstsOfLargeMessagesArrive(t *testing.T) {
	testkit.Heavy(t)
	hubtest.Run(t, open, hubtest.Bursts)
}

func TestStreamReachesARestartedProcess(t *testing.T) { hubtest.Run(t, open, hubtest.StreamAfterKill) }

func TestShutdownSendsWhatWaits(t *testing.T) { hubtest.Run(t, open, hubtest.LastWords) }

func TestShutdownBreaksNoWire(t *testing.T) { hubtest.Run(t, open, hubtest.Restart) }

func TestHandshakesOfNonMembersArePaced(t *testing.T) { hubtest.Run(t, open, hubtest.Pace) }

func TestIdleConnsFindAKilledProcessOverTCP(t *testing.T) {
	for _, open := range []hubtest.Open{open, openPlain} {
		hubtest.Run(t, open, func(c *hubtest.Cluster) {
			c.Grow(6, c.Authority.Config)
			c.Members[5].Kill()
			time.Sleep(250 * time.Millisecond)
			c.AllSee(c.Members[:5])
			c.NoneLeft("n5")
		})
	}
}

func TestResetOfAllConnectionsKillsNobody(t *testing.T) {
	latencies := []time.Duration{time.Millisecond, 50 * time.Millisecond}
	for _, latency := range testkit.SampleUnlessRace(t, latencies, latencies[1:]) {
		hubtest.Run(t, open, func(c *hubtest.Cluster) {
			c.Network.SetFaults(memberlisttest.Faults{Latency: latency})
			c.Grow(5, c.Authority.Config)
			for range 2 {
				for _, m := range c.Members {
					m.Socket.Reset()
				}
				time.Sleep(10 * time.Second)
			}
			c.NoneLeft()
		})
	}
}

// A firewall that resets and rejects TCP stops the packets too, so the member cannot refute.
func TestRejectingFirewallLooksLikeACrashOnlyWithWires(t *testing.T) {
	for _, tt := range []struct {
		wires     int
		tolerance time.Duration
		members   int
	}{{0, 0, 5}, {2, 3 * time.Second, 5}, {2, 0, 4}} {
		var rejects atomic.Bool
		hubtest.Run(t, func(s *hubtest.Socket, conf *tls.Config) memberlist.NodeAwareTransport {
			return hubtest.Must(New(Config{Listener: s, TLS: conf, Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
				if rejects.Load() && (s.Node.Name() == "n4" || addr == "10.0.0.5:7946") {
					return nil, syscall.ECONNREFUSED
				}
				return s.Dial(ctx, network, addr)
			}}))
		}, func(c *hubtest.Cluster) {
			c.Change = func(conf *memberlist.Config) { conf.Wires, conf.RestartTolerance = tt.wires, tt.tolerance }
			c.Grow(5, c.Authority.Config)
			rejects.Store(true)
			for _, m := range c.Members {
				m.Socket.Reset()
			}
			time.Sleep(time.Second)
			c.AllSee(c.Members[:tt.members])
			rejects.Store(false)
			time.Sleep(10 * time.Second)
			c.AllSee(c.Members)
			if tt.members == 5 {
				c.NoneLeft()
			}
		})
	}
}

func TestDialsFromTheAddressOfTheListener(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs 127.0.0.2")
	}
	from, to := hubtest.Must(net.Listen("tcp", "127.0.0.2:0")), listen()
	a, b := hubtest.Must(New(Config{Listener: from, Plain: true})), hubtest.Must(New(Config{Listener: to, Plain: true}))
	defer a.Shutdown()
	defer b.Shutdown()
	a.FinalAdvertiseAddr("", 0)
	a.WriteTo([]byte("x"), to.Addr().String())
	if p := <-b.PacketCh(); p.From.String() != from.Addr().String() {
		t.Errorf("from %v, want %v", p.From, from.Addr())
	}
}

func TestTransportIsNotForeign(t *testing.T) {
	hubtest.Run(t, open, func(c *hubtest.Cluster) {
		if layer.Of(c.Start("a", c.Authority.Config("a")).Memberlist).HasForeignTransport() {
			t.Error("the node takes the transport for a foreign one, want it to ping failed members with packets")
		}
	})
}
