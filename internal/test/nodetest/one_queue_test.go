package nodetest

import (
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// oneQueue is a foreign transport like that of Grafana's ckit. It sends all packets over TCP, from
// one queue. WriteToAddress neither blocks nor fails. A packet or a dial to a host that is silent
// waits until the host answers again, or until its timeout.
type oneQueue struct {
	memberlist.NodeAwareTransport
	*queueCluster
	out chan TapPacket
	in  chan *memberlist.Packet
}

const packetTimeout = 5 * time.Second

func (q *oneQueue) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	q.out <- TapPacket{To: to, Buf: b}
	return time.Now(), nil
}

func (q *oneQueue) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	q.dials.Add(1)
	if !q.reaches(to, timeout) {
		return nil, os.ErrDeadlineExceeded
	}
	return q.NodeAwareTransport.DialAddressTimeout(to, timeout)
}

func (q *oneQueue) PacketCh() <-chan *memberlist.Packet { return q.in }

func (q *oneQueue) send() {
	for {
		select {
		case p := <-q.out:
			if q.reaches(p.To, packetTimeout) {
				q.NodeAwareTransport.WriteToAddress(p.Buf, p.To)
			}
		case <-q.Context().Done():
			return
		}
	}
}

func (q *oneQueue) receive() {
	for {
		select {
		case p := <-q.NodeAwareTransport.PacketCh():
			p.From = &net.TCPAddr{IP: p.From.(*net.UDPAddr).IP, Port: 40000}
			q.in <- p
		case <-q.Context().Done():
			return
		}
	}
}

// queueCluster has the members n0, n1 and so on, with the transport and the settings of ckit.
type queueCluster struct {
	*testing.T
	network *memberlisttest.Network
	members []*memberlist.Memberlist
	events  []*UserDelegate

	tcpTimeout  time.Duration
	silentUntil sync.Map // a time.Time by name
	dials       atomic.Int32
}

func onOneQueue(t *testing.T, size int, f func(c *queueCluster)) {
	onOneQueueWith(t, size, 2*time.Second, f)
}

func onOneQueueWith(t *testing.T, size int, tcpTimeout time.Duration, f func(c *queueCluster)) {
	t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			link := memberlisttest.Faults{Latency: time.Millisecond}
			c := &queueCluster{T: t, tcpTimeout: tcpTimeout, network: memberlisttest.New(memberlisttest.Options{Faults: link})}
			t.Cleanup(func() {
				c.network.Close()
				time.Sleep(time.Minute) // for the waits of the transports
			})
			for range size {
				c.add()
			}
			time.Sleep(2 * time.Minute)
			f(c)
		})
	})
}

func (c *queueCluster) add() {
	conf := memberlist.DefaultLANConfig()
	conf.Name = fmt.Sprint("n", len(c.members))
	q := &oneQueue{c.network.Transport(conf.Name), c, make(chan TapPacket, 10000), make(chan *memberlist.Packet, 10000)}
	go q.send()
	go q.receive()
	events := new(UserDelegate)
	conf.Transport = q
	conf.Events = events
	conf.LogOutput = io.Discard
	conf.ProbeInterval = 5 * time.Second
	conf.ProbeTimeout = 2 * time.Second
	conf.TCPTimeout = c.tcpTimeout
	conf.DisableTcpPings = true
	m := Start(c.T, conf)
	if len(c.members) > 0 {
		Join(c.T, m, c.members[0])
	}
	c.members = append(c.members, m)
	c.events = append(c.events, events)
}

// reaches waits until the host answers, and reports false if that takes longer than timeout.
func (c *queueCluster) reaches(to memberlist.Address, timeout time.Duration) bool {
	until, ok := c.silentUntil.Load(to.Name)
	if !ok {
		return true
	}
	wait := time.Until(until.(time.Time))
	time.Sleep(min(wait, timeout))
	return wait < timeout
}

// pause lets n1 fall silent for that long.
func (c *queueCluster) pause(d time.Duration) {
	c.silentUntil.Store("n1", time.Now().Add(d))
	c.network.Pause("n1")
}

// wantLeaves checks whom each member besides n1 has removed so far.
func (c *queueCluster) wantLeaves(want string) {
	c.Helper()
	for i, events := range c.events {
		var got []string
		for _, call := range events.Take() {
			if name, ok := strings.CutPrefix(call, "NotifyLeave "); ok {
				got = append(got, name)
			}
		}
		if i != 1 && strings.Join(got, " ") != want {
			c.Errorf("n%d has removed %q, want %q", i, got, want)
		}
	}
}

func TestSilentMemberStallsNoTransportWithOneQueue(t *testing.T) {
	for _, size := range []int{4, 6} {
		onOneQueue(t, size, func(c *queueCluster) {
			c.pause(time.Hour)
			time.Sleep(time.Minute)
			c.wantLeaves("n1")
			time.Sleep(5 * time.Minute)
			c.wantLeaves("")
		})
	}
}

func TestPausedMemberStaysOnATransportWithOneQueue(t *testing.T) {
	for _, pause := range []time.Duration{4 * time.Second, 12 * time.Second} {
		onOneQueue(t, 6, func(c *queueCluster) {
			c.pause(pause)
			time.Sleep(pause)
			c.network.Resume("n1")
			time.Sleep(2 * time.Minute)
			c.wantLeaves("")
			if got := c.members[1].NumMembers(); got != 6 {
				c.Errorf("after a pause of %v, n1 has %d members, want 6", pause, got)
			}
		})
	}
}

func TestShortCutSplitsNoPairOnATransportWithOneQueue(t *testing.T) {
	for _, tcpTimeout := range []time.Duration{2 * time.Second, 10 * time.Second} {
		onOneQueueWith(t, 2, tcpTimeout, func(c *queueCluster) {
			end := time.Now().Add(19 * time.Second)
			c.silentUntil.Store("n0", end)
			c.silentUntil.Store("n1", end)
			time.Sleep(2 * time.Minute)
			c.wantLeaves("")
		})
	}
}

// Network.Partition lets dials time out, but loses packets without a stall, as a transport with a
// connection for each member does.
func TestShortSplitRemovesNobodyWithTheDefaultTCPTimeout(t *testing.T) {
	onOneQueueWith(t, 6, memberlist.DefaultLANConfig().TCPTimeout, func(c *queueCluster) {
		c.network.Partition([]string{"n0", "n1", "n2"})
		time.Sleep(21 * time.Second)
		c.network.Heal()
		time.Sleep(2 * time.Minute)
		c.wantLeaves("")
	})
}

func TestDialKeepsNoMemberAliveWithoutTCPPings(t *testing.T) {
	onOneQueue(t, 4, func(c *queueCluster) {
		c.network.SetLink("n1", memberlisttest.Any, memberlisttest.Faults{Loss: 1})
		c.network.SetLink(memberlisttest.Any, "n1", memberlisttest.Faults{Loss: 1})
		time.Sleep(3 * time.Minute)
		for i, events := range c.events {
			if calls := fmt.Sprint(events.Take()); i != 1 && !strings.Contains(calls, "NotifyLeave n1") {
				c.Errorf("n%d has got %s, want the leave of n1, which gets no packets", i, calls)
			}
		}
	})
}

func TestHealthyClusterWithOneQueueDialsOnlyForPushPulls(t *testing.T) {
	onOneQueue(t, 4, func(c *queueCluster) {
		c.dials.Store(0)
		time.Sleep(10 * ConfigOf(c.members[0]).PushPullInterval)
		if got := c.dials.Load(); got > 4*11 {
			c.Errorf("4 members have dialed %d times in 10 push/pull intervals, want at most 44", got)
		}
	})
}
