package hubtest

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// Open makes the transport under test. It must use VerifyName.
type Open func(*Socket, *tls.Config) memberlist.NodeAwareTransport

// Cluster has members with idle connections, in virtual time.
type Cluster struct {
	*testing.T
	Open      Open
	Change    func(*memberlist.Config) // may be nil
	Authority *Authority
	Network   *memberlisttest.Network
	Members   []*Member // that Grow has started

	events memberlisttest.Events
	sink   *metrics.InmemSink
}

// Member is one process.
type Member struct {
	*memberlist.Memberlist
	memberlist.NopDelegate
	Name   string
	Socket *Socket

	mu       sync.Mutex
	log      strings.Builder
	messages int
}

// Run calls f with a cluster without members. It replaces the global sink of metrics.
func Run(t *testing.T, open Open, f func(*Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{T: t, Open: open, Authority: NewAuthority(), sink: metrics.NewInmemSink(Day, Day)}
		c.Network = memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})
		metrics.NewGlobal(&metrics.Config{AllowedPrefixes: []string{"memberlist.dropped"}, TimerGranularity: time.Second}, c.sink)
		t.Cleanup(func() { metrics.NewGlobal(&metrics.Config{}, &metrics.BlackholeSink{}) })
		t.Cleanup(c.Network.Close)
		f(c)
	})
}

// Transport starts a transport without a Memberlist.
func (c *Cluster) Transport(name string, conf *tls.Config) (memberlist.NodeAwareTransport, *Socket) {
	socket := NewSocket(c.Network.Transport(name))
	transport := c.Open(socket, conf)
	transport.FinalAdvertiseAddr("", 0)
	c.Cleanup(func() { transport.Shutdown() })
	return transport, socket
}

// Start starts a member that has not joined.
func (c *Cluster) Start(name string, trust *tls.Config) *Member {
	m, conf := &Member{Name: name}, memberlist.DefaultLANConfig()
	conf.Transport, m.Socket = c.Transport(name, trust)
	conf.Name, conf.Wires, conf.Events, conf.Delegate, conf.LogOutput = name, 2, &c.events, m, m
	conf.MetricLabels = []metrics.Label{{Name: "node", Value: name}}
	if c.Change != nil {
		c.Change(conf)
	}
	m.Memberlist = Must(memberlist.Create(conf))
	c.Cleanup(func() { m.Shutdown() })
	return m
}

// Grow adds n members, and waits until all have probed each other.
func (c *Cluster) Grow(n int, trust func(name string) *tls.Config) {
	c.Helper()
	for range n {
		name := fmt.Sprint("n", len(c.Members))
		m := c.Start(name, trust(name))
		c.Members = append(c.Members, m)
		if len(c.Members) > 1 {
			c.Join(m, c.Members[0])
		}
	}
	time.Sleep(15 * time.Second)
	c.AllSee(c.Members)
}

// Join lets m join through another member.
func (c *Cluster) Join(m, via *Member) {
	c.Helper()
	if _, err := m.Join(via.Seed()); err != nil {
		c.Fatal(err)
	}
}

// AllSee checks that each of the members counts as many as they are.
func (c *Cluster) AllSee(members []*Member) {
	c.Helper()
	for _, m := range members {
		if m.NumMembers() != len(members) {
			c.Fatalf("%s sees %v, want %d members\n%s", m.Name, m.Members(), len(members), m.Log())
		}
	}
}

// NoneLeft checks that there was no leave event, except about the named members.
func (c *Cluster) NoneLeft(except ...string) {
	c.Helper()
	for _, e := range c.events.All() {
		if e.Event == memberlist.NodeLeave && !slices.Contains(except, e.Node.Name) {
			c.Fatalf("at %v: %v", e.Time, e)
		}
	}
}

// Talk lets all members send each other a packet, and the next member a stream, in each second. All must arrive.
func (c *Cluster) Talk(seconds int) {
	c.Helper()
	for range seconds {
		for i, m := range c.Members {
			for _, to := range c.Members {
				if to != m {
					m.SendBestEffort(to.LocalNode(), []byte("packet"))
				}
			}
			m.SendReliable(c.Members[(i+1)%len(c.Members)].LocalNode(), []byte("stream"))
		}
		time.Sleep(time.Second)
	}
	for _, m := range c.Members {
		if got, want := m.TakeMessages(), seconds*len(c.Members); got != want {
			c.Fatalf("%s got %d of %d messages\n%s", m.Name, got, want, m.Log())
		}
	}
}

// Reported checks that m has counted a drop for that reason, and logged the text.
func (c *Cluster) Reported(m *Member, reason, text string) {
	c.Helper()
	synctest.Wait()
	key := fmt.Sprintf("memberlist.dropped;node=%s;reason=%s", m.Name, strings.ReplaceAll(reason, " ", "_"))
	counters := c.sink.Data()[0].Counters
	if _, ok := counters[key]; !ok || !strings.Contains(m.Log(), text) {
		c.Errorf("want %s and %q, got\n%v\n%s", key, text, counters, m.Log())
	}
}

// Kill ends the process without a close notification.
func (m *Member) Kill() {
	m.Socket.Node.Shutdown()
	go m.Shutdown()
}

// Seed returns the argument with which others join m.
func (m *Member) Seed() []string { return []string{m.Name + "/" + m.Socket.Node.Addr()} }

// TakeMessages returns how many user messages have arrived since the last call.
func (m *Member) TakeMessages() (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, m.messages = m.messages, 0
	return n
}

func (m *Member) NotifyMsg([]byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.messages++
}

// Log returns what m has logged.
func (m *Member) Log() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.log.String()
}

func (m *Member) Write(line []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.log.Write(line)
}
