package compat

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	their "github.com/hashicorp/memberlist"

	our "github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/test/internal/theirnet"
)

// stateOnly is a Delegate of either library that has a state.
type stateOnly struct {
	our.NopDelegate
	state []byte
}

func (s stateOnly) LocalState(bool) []byte { return s.state }

// startOriginal starts a node of hashicorp/memberlist that neither probes nor gossips.
func startOriginal(t *testing.T, network *memberlisttest.Network, name string, state []byte) *their.Memberlist {
	c := their.DefaultLANConfig()
	c.Name = name
	c.Transport = theirnet.Adapt(network.Transport(name))
	c.Delegate = stateOnly{state: state}
	c.LogOutput = io.Discard
	c.EnableCompression = false
	c.TCPTimeout = 2 * time.Second
	c.ProbeInterval = 0
	c.GossipInterval = 0
	c.PushPullInterval = 0
	m, err := their.Create(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Shutdown() })
	return m
}

// downlink is a transport whose outbound streams together receive 5 MB a second.
type downlink struct {
	*memberlisttest.Transport
	mu   sync.Mutex
	free time.Time
}

func (d *downlink) DialAddressTimeout(to our.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := d.Transport.DialAddressTimeout(to, timeout)
	if err != nil {
		return nil, err
	}
	return downlinkConn{conn, d}, nil
}

type downlinkConn struct {
	net.Conn
	link *downlink
}

func (c downlinkConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), 16<<10)])
	c.link.mu.Lock()
	delay := max(0, time.Until(c.link.free)) + time.Duration(n)*time.Second/5e6
	c.link.free = time.Now().Add(delay)
	c.link.mu.Unlock()
	time.Sleep(delay)
	return n, err
}

// The original answers each check of a seed with its whole state.
func TestJoinReachesManySeedsOfTheOriginalWithLargeStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: 250 * time.Microsecond}})
		t.Cleanup(network.Close)
		state := make([]byte, 6e6)
		var seeds []string
		for i := range 20 {
			seeds = append(seeds, startOriginal(t, network, fmt.Sprint("seed", i), state).LocalNode().Address())
		}
		c := our.DefaultLANConfig()
		c.Name = "joiner"
		c.Transport = &downlink{Transport: network.Transport(c.Name)}
		c.Delegate = stateOnly{}
		c.LogOutput = io.Discard
		c.TCPTimeout = 2 * time.Second
		c.ProbeInterval = 0
		c.PushPullInterval = 0
		m, err := our.Create(c)
		if err != nil {
			t.Fatal(err)
		}
		defer m.Shutdown()
		if n, err := m.Join(seeds); n != len(seeds) {
			t.Errorf("Join has reached %d seeds, want %d: %v", n, len(seeds), err)
		}
	})
}

func TestJoinOfTheOriginalNamesAStateThatIsTooLarge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		t.Cleanup(network.Close)
		seed := startOriginal(t, network, "seed", nil)
		c := our.DefaultLANConfig()
		c.Name = "joiner"
		c.Transport = network.Transport(c.Name)
		c.Delegate = stateOnly{state: make([]byte, 21e6)}
		c.LogOutput = io.Discard
		m, err := our.Create(c)
		if err != nil {
			t.Fatal(err)
		}
		defer m.Shutdown()
		const want = "the shared state has 21000000 bytes, at most 20971520"
		if _, err := m.Join([]string{seed.LocalNode().Address()}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Join has returned %v, want %q", err, want)
		}
	})
}
