package nodetest

import (
	"encoding/hex"
	"errors"
	"io"
	"log"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/metertest"
)

// MockConfig returns the Config of a node on a network in memory.
func MockConfig(network *memberlist.MockNetwork, name string) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = name
	c.Transport = network.NewTransport(name)
	c.Logger = log.New(io.Discard, "", 0)
	return c
}

// TapConfig returns the Config of a quiet node on a TapTransport.
func TapConfig(name string) (*memberlist.Config, *TapTransport) {
	c := memberlist.DefaultLANConfig()
	tap := newTap()
	c.Name, c.Transport, c.Logger = name, tap, log.New(io.Discard, "", 0)
	Quiet(c)
	return c, tap
}

// Loopback returns the Config of a node on sockets of 127.0.0.1.
func Loopback(name string) *memberlist.Config {
	c := memberlist.DefaultLocalConfig()
	c.Name, c.BindAddr, c.BindPort = name, "127.0.0.1", 0
	c.Logger = log.New(io.Discard, "", 0)
	return c
}

// Quiet switches off probes, gossip, push/pulls and compression.
func Quiet(c *memberlist.Config) {
	c.ProbeInterval, c.GossipInterval, c.PushPullInterval = 0, 0, 0
	c.EnableCompression = false
}

// Start creates a node that is shut down when the test ends.
func Start(t testing.TB, c *memberlist.Config) *memberlist.Memberlist {
	t.Helper()
	m, err := memberlist.Create(c)
	if err != nil {
		t.Fatal(err)
	}
	configs.Store(m, c)
	t.Cleanup(func() {
		m.Shutdown()
		configs.Delete(m)
	})
	return m
}

// Join lets m join the cluster of another node.
func Join(t *testing.T, m, to *memberlist.Memberlist) {
	t.Helper()
	if n, err := m.Join([]string{Address(to)}); n != 1 || err != nil {
		t.Fatalf("Join = %d, %v", n, err)
	}
}

// Group starts n nodes, a, b and so on, that join the first. change may edit the
// configuration of node i; it may be nil.
func Group(t *testing.T, network *memberlist.MockNetwork, n int, change func(i int, c *memberlist.Config)) []*memberlist.Memberlist {
	t.Helper()
	nodes := make([]*memberlist.Memberlist, n)
	for i := range nodes {
		c := MockConfig(network, string(rune('a'+i)))
		if change != nil {
			change(i, c)
		}
		nodes[i] = Start(t, c)
		Join(t, nodes[i], nodes[0])
	}
	return nodes
}

// Pair starts two nodes that know each other. change may be nil.
func Pair(t *testing.T, change func(i int, c *memberlist.Config)) (a, b *memberlist.Memberlist) {
	t.Helper()
	nodes := Group(t, new(memberlist.MockNetwork), 2, change)
	synctest.Wait()
	return nodes[0], nodes[1]
}

// Address returns the argument of Join that leads to m.
func Address(m *memberlist.Memberlist) string {
	return m.LocalNode().Name + "/" + m.LocalNode().Address()
}

// MockAddrOf returns the address of a node on a MockNetwork.
func MockAddrOf(m *memberlist.Memberlist) net.Addr { return MockAddr(int(m.LocalNode().Port)) }

// Find returns what m lists under a name, or nil.
func Find(m *memberlist.Memberlist, name string) *memberlist.Node {
	for _, n := range m.Members() {
		if n.Name == name {
			return n
		}
	}
	return nil
}

func Unhex(tb testing.TB, s string) []byte {
	tb.Helper()
	b, err := hex.DecodeString(s)
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

// ErrOf returns the error of a call with two results.
func ErrOf[T any](_ T, err error) error { return err }

func ErrorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// isAll reports whether err matches every target.
func isAll(err error, targets ...error) bool {
	for _, target := range targets {
		if !errors.Is(err, target) {
			return false
		}
	}
	return true
}

// configs has the Config of each node that Start has created, until its test ends.
var configs sync.Map

// ConfigOf returns the Config with which Start has created m.
func ConfigOf(m *memberlist.Memberlist) *memberlist.Config {
	c, _ := configs.Load(m)
	return c.(*memberlist.Config)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// Total returns the sum of all reports of a counter.
func Total(sink *metertest.Sink, name string) (sum int) {
	for _, line := range sink.Lines() {
		if f := strings.Fields(line); f[1] == name {
			n, _ := strconv.Atoi(f[2])
			sum += n
		}
	}
	return sum
}

// ShutdownGrace is how long Shutdown waits for a call of the program.
const ShutdownGrace = 10 * time.Millisecond

// SlowQuery is from when the answer of a delegate counts as slow.
const SlowQuery = 100 * time.Millisecond

// CallersPatience is how long a method waits for the events that it has caused.
const CallersPatience = 10 * time.Second

// ChecksPerSecond is how many signatures in gossip are checked in a second.
const ChecksPerSecond = 1000
