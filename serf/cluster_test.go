package serf

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// cluster is a network in memory and in virtual time. synctest fails a test that leaves a goroutine.
type cluster struct {
	*testing.T
	*memberlisttest.Network
}

var localLink = memberlisttest.Faults{Latency: time.Millisecond}

func run(t *testing.T, test func(c cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster{t, memberlisttest.New(memberlisttest.Options{Faults: localLink})}
		t.Cleanup(c.Close)
		test(c)
	})
}

// pass lets virtual time pass.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// node is a Serf that records its events and its log, and answers each query with its name.
type node struct {
	*Serf
	name string

	recording sync.Mutex
	events    []string
	lines     strings.Builder
}

func (c cluster) config(name string) *Config {
	conf := DefaultConfig()
	conf.NodeName, conf.LogOutput = name, io.Discard
	conf.MemberlistConfig.Transport, conf.MemberlistConfig.LogOutput = c.Transport(name), io.Discard
	conf.MemberlistConfig.EnableCompression = false
	return conf
}

func (c cluster) start(name string, changes ...func(*Config)) *node {
	n, conf := &node{name: name}, c.config(name)
	conf.LogOutput = n
	conf.OnUserEvent = func(e UserEvent) { n.record("user " + e.Name) }
	conf.OnQuery = func(q *Query) {
		n.record("query " + q.Name)
		q.Respond([]byte(name))
	}
	conf.OnMemberEvent = func(e MemberEvent) {
		for _, m := range e.Members {
			n.record(e.String() + " " + m.Name)
		}
	}
	for _, change := range changes {
		change(conf)
	}
	var err error
	n.Serf, err = Create(conf)
	c.must(err)
	c.Cleanup(func() { n.Shutdown() })
	return n
}

// form starts the nodes n0, n1 and so on, and waits until they know each other.
func (c cluster) form(size int, changes ...func(*Config)) (nodes []*node) {
	for i := range size {
		nodes = append(nodes, c.start(fmt.Sprint("n", i), changes...))
		if i > 0 {
			c.join(nodes[i], nodes[0])
		}
	}
	pass(10 * time.Second)
	return nodes
}

func (c cluster) join(n, seed *node) {
	c.Helper()
	_, err := n.Join(seed.address(), false)
	c.must(err)
}

func (c cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// equal compares the texts of two values.
func (c cluster) equal(what string, got, want any) {
	c.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		c.Errorf("%s: %v, want %v", what, got, want)
	}
}

// allSee checks the status of a member at some nodes.
func (c cluster) allSee(nodes []*node, name string, want MemberStatus) {
	c.Helper()
	for _, n := range nodes {
		c.equal(name+" at "+n.name, n.status(name), want)
	}
}

// isolate cuts a node off from some others.
func (c cluster) isolate(n *node, from []*node) {
	for _, other := range from {
		c.Cut(n.name, other.name)
		c.Cut(other.name, n.name)
	}
}

func (n *node) address() []string { return []string{n.Memberlist().LocalNode().Address()} }

func (n *node) status(name string) MemberStatus {
	m, _ := n.member(name)
	return MemberStatus(m.Status)
}

// below returns the methods that memberlist calls.
func (n *node) below() delegate { return delegate{n.Serf} }

func (n *node) record(event string) {
	n.recording.Lock()
	defer n.recording.Unlock()
	n.events = append(n.events, event)
}

// told returns the events that contain text.
func (n *node) told(text string) []string {
	n.recording.Lock()
	defer n.recording.Unlock()
	return slices.DeleteFunc(slices.Clone(n.events), func(e string) bool { return !strings.Contains(e, text) })
}

func (n *node) Write(line []byte) (int, error) {
	n.recording.Lock()
	defer n.recording.Unlock()
	return n.lines.Write(line)
}

func (n *node) logged(text string) int {
	n.recording.Lock()
	defer n.recording.Unlock()
	return strings.Count(n.lines.String(), text)
}

// absentNode returns a node at 10.0.0.host that does not run.
func absentNode(name string, host byte) *memberlist.Node {
	return &memberlist.Node{Name: name, Addr: net.IP{10, 0, 0, host}, Port: 7946, PMin: 1, PMax: 5, PCur: 2, DMin: 2, DMax: 5, DCur: 5}
}

func noPushPull(conf *Config) { conf.MemberlistConfig.PushPullInterval = 0 }

// noHealing leaves the search for lost members to this package.
func noHealing(conf *Config) { conf.MemberlistConfig.HealInterval = -1 }
