package nodetest

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/memberlisttest"
)

// These tests cover what a member that is gone still causes, above all on foreign transports.

// dialing is a foreign transport that opens a connection for each packet.
type dialing struct {
	memberlist.NodeAwareTransport
	*site
}

func (d dialing) write(b []byte, to memberlist.Address, timeout time.Duration) (time.Time, error) {
	conn, err := d.DialAddressTimeout(to, timeout)
	if err != nil {
		return time.Time{}, err
	}
	conn.Close()
	return d.NodeAwareTransport.WriteToAddress(b, to)
}

// locking holds one lock for all peers while it dials, as Alertmanager's TLS transport does. Its
// troubles are the packets that this delays.
type locking struct {
	dialing
	lock chan struct{}
}

func (l locking) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	began := time.Now()
	l.lock <- struct{}{}
	defer func() { <-l.lock }()
	if time.Since(began) > 0 {
		l.troubles.Add(1)
	}
	return l.write(b, to, 10*time.Second)
}

// queueing sends its packets in the background, as the transport of dskit does. Its troubles are
// the failures, each of which it would log.
type queueing struct{ dialing }

func (q queueing) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	go func() {
		if _, err := q.write(b, to, 2*time.Second); err != nil {
			q.troubles.Add(1)
		}
	}()
	return time.Now(), nil
}

// wrapping only wraps one of this project's transports.
type wrapping struct{ memberlist.NodeAwareTransport }

// sharing holds one lock for its dials and its packets.
type sharing struct {
	memberlist.NodeAwareTransport
	lock chan struct{}
}

func (s sharing) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	s.lock <- struct{}{}
	defer func() { <-s.lock }()
	return s.NodeAwareTransport.DialAddressTimeout(to, timeout)
}

func (s sharing) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	s.lock <- struct{}{}
	defer func() { <-s.lock }()
	return s.NodeAwareTransport.WriteToAddress(b, to)
}

// naming advertises the address of n0 for all members, and routes by name.
type naming struct{ memberlist.NodeAwareTransport }

func (naming) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IP{10, 1, 0, 1}, 7946, nil
}

func (naming) route(to memberlist.Address) memberlist.Address {
	host := 0
	fmt.Sscanf(to.Name, "n%d", &host)
	return memberlist.Address{Addr: fmt.Sprintf("10.1.0.%d:7946", 1+host), Name: to.Name}
}

func (n naming) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return n.NodeAwareTransport.DialAddressTimeout(n.route(to), timeout)
}

func (n naming) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	return n.NodeAwareTransport.WriteToAddress(b, n.route(to))
}

// site has the nodes of a test, all on one kind of transport.
type site struct {
	*testing.T
	kind     string
	network  *memberlisttest.Network
	members  []*memberlist.Memberlist
	troubles atomic.Int32
}

// onSites runs f for each kind of transport, with a cluster of the members n0, n1 and so on.
func onSites(t *testing.T, size int, f func(*site)) {
	for _, kind := range []string{"own", "wrapping", "locking", "queueing"} {
		onSite(t, kind, size, f)
	}
}

func onSite(t *testing.T, kind string, size int, f func(*site)) {
	t.Run(fmt.Sprint(kind, size), func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := &site{T: t, kind: kind, network: memberlisttest.New(memberlisttest.Options{})}
			t.Cleanup(func() {
				s.network.Close()
				time.Sleep(time.Minute) // for the dials of the transports
			})
			for i := range size {
				m, _ := s.start(fmt.Sprint("n", i), i)
				s.members = append(s.members, m)
				if i > 0 {
					Join(t, m, s.members[0])
					// Without a seed, only the search for failed members can heal.
					m.Forget(Address(s.members[0]))
				}
			}
			time.Sleep(time.Minute)
			f(s)
		})
	})
}

func (s *site) start(name string, host int) (*memberlist.Memberlist, *LogLines) {
	own, err := s.network.TransportAt(name, netip.MustParseAddrPort(fmt.Sprintf("10.1.0.%d:7946", 1+host)))
	if err != nil {
		s.Fatal(err)
	}
	log := new(LogLines)
	c := memberlist.DefaultLANConfig()
	c.Name = name
	c.LogOutput = log
	c.Transport = own
	switch s.kind {
	case "wrapping":
		c.Transport = wrapping{own}
		c.DisableTcpPingsForNode = func(string) bool { return true }
	case "locking":
		c.Transport = locking{dialing{own, s}, make(chan struct{}, 1)}
	case "queueing":
		c.Transport = queueing{dialing{own, s}}
		c.DisableTcpPings = true
	case "sharing":
		c.Transport = sharing{own, make(chan struct{}, 1)}
	case "naming":
		c.Transport = naming{own}
	}
	m := Start(s.T, c)
	if got := layer.Of(m).HasForeignTransport(); got != (s.kind != "own") {
		s.Fatalf("the transport counts as foreign: %v, want %v", got, !got)
	}
	return m, log
}

// lose ends a member, and leaves its address silent.
func (s *site) lose(i int) {
	name := fmt.Sprint("n", i)
	s.network.Cut(name, memberlisttest.Any)
	s.network.Cut(memberlisttest.Any, name)
	s.members[i].Shutdown()
}

func (s *site) wantNoTroubleAfterTwoMinutes() {
	time.Sleep(2 * time.Minute)
	s.troubles.Store(0)
	time.Sleep(20 * time.Minute)
	if n := s.troubles.Load(); n > 0 {
		s.Errorf("%d packets were delayed or have failed, want none", n)
	}
}

func TestSilentAddressGetsNoPacketsOfAForeignTransport(t *testing.T) {
	onSites(t, 4, func(s *site) {
		s.lose(3)
		s.wantNoTroubleAfterTwoMinutes()
	})
	onSites(t, 3, func(s *site) { // a lone node pings in place of its probes
		s.lose(1)
		s.lose(2)
		s.wantNoTroubleAfterTwoMinutes()
	})
}

func TestOldAddressOfANameGetsNoPacketsOfAForeignTransport(t *testing.T) {
	onSites(t, 3, func(s *site) {
		s.lose(2)
		time.Sleep(15 * time.Second)
		s.network.Mend("n2", memberlisttest.Any)
		s.network.Mend(memberlisttest.Any, "n2")
		moved, _ := s.start("n2", 9)
		Join(s.T, moved, s.members[0])
		s.wantNoTroubleAfterTwoMinutes()
	})
}

func TestSuccessorLogsNoWarning(t *testing.T) {
	for _, sameCluster := range []bool{true, false} {
		onSites(t, 3, func(s *site) {
			s.members[2].Shutdown()
			time.Sleep(10 * time.Second)
			successor, log := s.start("successor", 2)
			seed := s.members[0]
			if !sameCluster {
				seed, _ = s.start("other", 9)
			}
			Join(s.T, successor, seed)
			time.Sleep(110 * time.Second)
			before := log.Text()
			address := &net.UDPAddr{IP: successor.LocalNode().Addr, Port: 7946}
			time.Sleep(20 * time.Minute)
			if later := strings.TrimPrefix(log.Text(), before); strings.Contains(later, "[WARN]") {
				s.Errorf("in the same cluster: %v; the successor has logged warnings:\n%s", sameCluster, later)
			}
			seed.Ping("misadvertised", address)
			if !strings.Contains(log.Text(), "[WARN] memberlist: Got ping for unexpected node 'misadvertised'") {
				s.Errorf("the successor has not warned of its own member's ping for another node:\n%s", log.Text())
			}
			want := map[bool]int{true: 3, false: 2}[sameCluster]
			if got := s.members[0].NumMembers(); got != want {
				s.Errorf("in the same cluster: %v; n0 has %d members, want %d", sameCluster, got, want)
			}
		})
	}
}

func TestPartitionsHealOnForeignTransports(t *testing.T) {
	for _, lasts := range []time.Duration{40 * time.Second, 10 * time.Minute} {
		for _, side := range [][]string{{"n0", "n1", "n2"}, {"n0", "n1", "n2", "n3", "n4"}} {
			onSites(t, 6, func(s *site) {
				s.network.Partition(side)
				time.Sleep(lasts)
				s.network.Heal()
				time.Sleep(time.Minute)
				for i, m := range s.members {
					if got := m.NumMembers(); got != 6 {
						s.Errorf("a minute after a partition of %v, n%d has %d members, want 6", lasts, i, got)
					}
				}
			})
		}
	}
}

func TestPartitionHealsIfAllMembersAdvertiseOneAddress(t *testing.T) {
	onSite(t, "naming", 4, func(s *site) {
		s.network.Partition([]string{"n0", "n1"})
		time.Sleep(40 * time.Second)
		if got := s.members[0].NumMembers(); got != 2 {
			s.Fatalf("during the partition n0 has %d members, want 2", got)
		}
		s.network.Heal()
		time.Sleep(time.Minute)
		for i, m := range s.members {
			if got := m.NumMembers(); got != 4 {
				s.Errorf("a minute after the partition, n%d has %d members, want 4", i, got)
			}
		}
	})
}

func TestSearchesOfALoneNodeDoNotPileUpBehindALock(t *testing.T) {
	onSite(t, "sharing", 3, func(s *site) {
		s.lose(1)
		s.lose(2)
		time.Sleep(3 * time.Minute)
		joiner, _ := s.start("n3", 3)
		Join(s.T, joiner, s.members[0])
		began := time.Now()
		if err := s.members[0].SendReliable(joiner.LocalNode(), []byte("hello")); err != nil {
			s.Fatal(err)
		}
		// One search in place of a probe, and a regular one, may be ahead of the message.
		if took, most := time.Since(began), 2*ConfigOf(joiner).TCPTimeout; took > most {
			s.Errorf("SendReliable has taken %v, want at most %v", took, most)
		}
	})
}
