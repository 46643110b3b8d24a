package netns

import (
	"fmt"
	"os"
	"testing"
	"time"
)

// network is a bridge in a namespace of its own and the hosts plugged into it.
type network struct {
	t     *testing.T
	hub   *namespace
	hosts []*host
	log   eventLog
}

// host is a namespace with one interface, eth0, whose other end is port on the
// bridge, and with at most one agent at a time.
type host struct {
	net    *network
	number int // from 1; the end of its addresses
	ns     *namespace
	port   string
	agent  *agent
}

// Addresses are from the ranges for benchmarks (RFC 2544) and documentation
// (RFC 3849), which no real network uses.
func ip4(n int) string { return fmt.Sprintf("198.18.0.%d", n) }
func ip6(n int) string { return fmt.Sprintf("2001:db8::%x", n) }

// families say which addresses hosts have.
type families int

const (
	onlyIPv4 families = 1 << iota
	onlyIPv6
	dualStack = onlyIPv4 | onlyIPv6
)

// newNetwork makes n hosts. The network ends with the test.
func newNetwork(t *testing.T, n int, have families) *network {
	if skip != "" {
		t.Skip(skip)
	}
	t.Helper()
	nw := &network{t: t, hub: mustNamespace(t)}
	nw.log.changed = make(chan struct{})
	cables := []string{"link set lo up", "link add br0 type bridge stp_state 0 mcast_snooping 0", "link set br0 up"}
	var ends []*os.File
	for number := 1; number <= n; number++ {
		h := &host{net: nw, number: number, ns: mustNamespace(t), port: fmt.Sprint("port", number)}
		nw.hosts = append(nw.hosts, h)
		cables = append(cables,
			fmt.Sprintf("link add %s type veth peer name eth0 netns /proc/self/fd/%d", h.port, 3+len(ends)),
			"link set "+h.port+" master br0 up")
		ends = append(ends, h.ns.file)
	}
	if err := nw.hub.ip(cables, ends...); err != nil {
		t.Fatal(err)
	}
	for _, h := range nw.hosts {
		lines := []string{"link set lo up", "link set eth0 up"}
		if have&onlyIPv4 != 0 {
			lines = append(lines, "addr add "+ip4(h.number)+"/16 dev eth0")
		}
		if have&onlyIPv6 != 0 {
			lines = append(lines, "addr add "+ip6(h.number)+"/64 dev eth0 nodad")
		}
		if err := h.ns.ip(lines); err != nil {
			t.Fatal(err)
		}
	}
	// The agents end before their namespaces.
	t.Cleanup(func() {
		for _, h := range nw.hosts {
			h.kill()
		}
	})
	return nw
}

func mustNamespace(t *testing.T) *namespace {
	t.Helper()
	ns, err := newNamespace()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ns.close)
	return ns
}

// must runs a command, and fails the test if the command fails.
func (nw *network) must(ns *namespace, line string) {
	nw.t.Helper()
	if _, err := ns.run(line); err != nil {
		nw.t.Fatal(err)
	}
}

// run runs a command on the host; it must succeed.
func (h *host) run(line string) {
	h.net.t.Helper()
	h.net.must(h.ns, line)
}

// mtu sets the MTU at both ends of the host's cable. The bridge drops a frame that is too long for
// a port, and does not tell the sender.
func (h *host) mtu(bytes int) {
	h.net.t.Helper()
	h.run(fmt.Sprintf("ip link set eth0 mtu %d", bytes))
	h.net.must(h.net.hub, fmt.Sprintf("ip link set %s mtu %d", h.port, bytes))
}

// dropIn drops the incoming packets that match an expression of nft. dropOut drops outgoing packets
// at the far end of the cable, so that the sender sees no error, as on a real network.
func (h *host) dropIn(match string) {
	h.net.t.Helper()
	h.filterIn(match + " drop")
}

func (h *host) dropOut(match string) {
	h.net.t.Helper()
	h.net.must(h.net.hub, "nft add table netdev "+h.port)
	h.net.must(h.net.hub, "nft add chain netdev "+h.port+" ingress { type filter hook ingress device "+h.port+" priority 0 ; }")
	h.net.must(h.net.hub, "nft add rule netdev "+h.port+" ingress "+match+" drop")
}

// filterIn adds a rule of nft for what arrives at the host.
func (h *host) filterIn(rule string) {
	h.net.t.Helper()
	h.run("nft add table inet fence")
	h.run("nft add chain inet fence input { type filter hook input priority 0 ; }")
	h.run("nft add rule inet fence input " + rule)
}

// drop is dropIn and dropOut of a protocol.
func (h *host) drop(protocol string) {
	h.net.t.Helper()
	h.dropIn("meta l4proto " + protocol)
	h.dropOut("meta l4proto " + protocol)
}

// pass removes the rules of filterIn, dropIn and dropOut.
func (h *host) pass() {
	h.net.t.Helper()
	h.ns.run("nft delete table inet fence") // fails if there are no rules
	h.net.hub.run("nft delete table netdev " + h.port)
}

// split separates the first size hosts from the rest.
func (nw *network) split(size int) {
	nw.t.Helper()
	nw.must(nw.hub, "ip link add br1 type bridge stp_state 0 mcast_snooping 0")
	nw.must(nw.hub, "ip link set br1 up")
	for _, h := range nw.hosts[size:] {
		nw.must(nw.hub, "ip link set "+h.port+" master br1")
	}
}

// heal undoes split.
func (nw *network) heal() {
	nw.t.Helper()
	for _, h := range nw.hosts {
		nw.must(nw.hub, "ip link set "+h.port+" master br0")
	}
}

// everybody returns the names of all agents. The method others leaves out the hosts in "but".
func (nw *network) everybody() []string { return nw.others() }

func (nw *network) others(but ...*host) (names []string) {
	for _, h := range nw.except(but...) {
		names = append(names, h.name())
	}
	return names
}

func (nw *network) except(but ...*host) (rest []*host) {
hosts:
	for _, h := range nw.hosts {
		for _, b := range but {
			if h == b {
				continue hosts
			}
		}
		rest = append(rest, h)
	}
	return rest
}

func (h *host) name() string { return fmt.Sprintf("n%02d", h.number) }

// within waits until why returns "". It calls why after every event of an agent. After timeout the
// test fails with the text that why returns.
func (nw *network) within(timeout time.Duration, what string, why func() string) time.Duration {
	nw.t.Helper()
	began := time.Now()
	late := time.NewTimer(timeout)
	defer late.Stop()
	for {
		missing, changed := nw.log.ask(why)
		if missing == "" {
			return time.Since(began)
		}
		select {
		case <-changed:
		case <-late.C:
			nw.t.Fatalf("not within %v: %s: %s", timeout, what, missing)
		}
	}
}
