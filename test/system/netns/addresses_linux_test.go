package netns

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// addressTime is the limit of each wait in this file. A wait usually takes less than a second.
const addressTime = joinTime

// TestAddresses runs in the quick form too.
func TestAddresses(t *testing.T) {
	for _, s := range []struct {
		name  string
		hosts int
		have  families
		run   func(*testing.T, *network)
	}{
		{"source", 2, onlyIPv4, streamsPassAFirewallForBoundAddresses},
		{"noway", 2, onlyIPv4, joinPassesWhereTheBoundAddressDoesNot},
		{"linklocal", 3, 0, linkLocalMembersTalk},
		{"public", 1, 0, publicAddressIsNamed},
		{"bridge", 2, 0, containerBridgeIsNamed},
		{"containers", 2, 0, bridgeToTheSeedIsAdvertised},
		{"fragments4", 3, onlyIPv4, func(t *testing.T, nw *network) { messagesCrossANarrowPath(t, nw, (*host).addresses) }},
		{"fragments6", 3, onlyIPv6, func(t *testing.T, nw *network) { messagesCrossANarrowPath(t, nw, (*host).addresses6) }},
		{"search", 3, onlyIPv4, func(t *testing.T, nw *network) { searchDomainsComeFirst(t, nw, false) }},
		{"searchnotcp", 3, onlyIPv4, func(t *testing.T, nw *network) { searchDomainsComeFirst(t, nw, true) }},
		{"records", 2, onlyIPv4, allRecordsOfALargeAnswerCount},
	} {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			s.run(t, newNetwork(t, s.hosts, s.have))
		})
	}
}

// process is a program on a host, whose output the test reads as text.
type process struct {
	t      *testing.T
	input  io.Writer
	lines  chan string
	output strings.Builder // the lines that await has read
}

// spawn starts a program that ends with the test.
func (h *host) spawn(name string, args ...string) *process {
	t := h.net.t
	t.Helper()
	cmd := exec.Command(name, args...)
	input, _ := cmd.StdinPipe() // both fail only after Start
	output, _ := cmd.StdoutPipe()
	cmd.Stderr = cmd.Stdout
	if err := h.ns.start(cmd); err != nil {
		t.Fatal(err)
	}
	p := &process{t: t, input: input, lines: make(chan string, 4096)}
	go func() {
		defer close(p.lines)
		for lines := bufio.NewScanner(output); lines.Scan(); {
			p.lines <- lines.Text()
		}
	}()
	t.Cleanup(func() {
		cmd.Process.Kill()
		for range p.lines {
		}
		cmd.Wait()
	})
	return p
}

// spawnAgent returns when the agent listens.
func (h *host) spawnAgent(flags ...string) *process {
	h.net.t.Helper()
	p := h.spawn(os.Getenv(agentVar), append([]string{"agent", "-name", h.name(), "-json", "-plaintext", "send"}, flags...)...)
	p.await(`"started"`, 1)
	return p
}

// await waits until the output has the text that many times.
func (p *process) await(text string, times int) {
	p.t.Helper()
	late := time.After(addressTime)
	for strings.Count(p.output.String(), text) < times {
		select {
		case line, ok := <-p.lines:
			if !ok {
				p.t.Fatalf("the process has ended without %q:\n%s", text, &p.output)
			}
			fmt.Fprintf(&p.output, "%.500s\n", line)
		case <-late:
			p.t.Fatalf("%q came %d of %d times within %v:\n%s", text, strings.Count(p.output.String(), text), times, addressTime, &p.output)
		}
	}
}

const joinedEvent = `"event":"joined"`

func streamsPassAFirewallForBoundAddresses(_ *testing.T, nw *network) {
	seed, h := nw.hosts[0], nw.hosts[1]
	h.run("ip addr add " + ip4(102) + "/16 dev eth0")
	seed.dropIn("ip saddr " + ip4(2))
	seed.spawnAgent(seed.addresses(seed)...)
	h.spawnAgent("-bind", ip4(102), "-join", ip4(1)).await(joinedEvent, 1)
}

// The seed has no route to the bound address.
func joinPassesWhereTheBoundAddressDoesNot(_ *testing.T, nw *network) {
	seed, h := nw.hosts[0], nw.hosts[1]
	h.run("ip addr add 192.0.2.2/32 dev lo")
	seed.spawnAgent(seed.addresses(seed)...)
	for _, bind := range []string{"192.0.2.2", "127.0.0.2", "[::1]"} {
		h.spawnAgent("-name", "at"+strings.Trim(bind, "[:]"), "-bind", bind+":7946", "-join", ip4(1)).await(joinedEvent, 1)
	}
}

// Each host has a second link, so an address without a zone is ambiguous.
func linkLocalMembersTalk(_ *testing.T, nw *network) {
	var agents []*process
	for _, h := range nw.hosts {
		h.run("ip link add other type veth peer name unused")
		h.run("ip link set unused up")
		h.run("ip link set other up")
		h.run("ip route add fe80::/64 dev other metric 1")
		h.run(fmt.Sprintf("ip addr add fe80::%d/64 dev eth0 nodad", h.number))
		flags := []string{"-bind", fmt.Sprintf("[fe80::%d%%eth0]:7946", h.number)}
		if h.number > 1 { // the members' own addresses have no zone either
			flags = append(flags, "-join", []string{"[fe80::1%eth0]:7946", "[fe80::1]:7946"}[h.number%2])
		}
		agents = append(agents, h.spawnAgent(flags...))
	}
	for _, a := range agents {
		a.await(joinedEvent, 2)
	}
}

// The addresses must be outside the ranges for documentation, which do not count as public. The host has no peer and no router.
func publicAddressIsNamed(_ *testing.T, nw *network) {
	h := nw.hosts[0]
	for _, c := range []struct{ addr, options, bind string }{{"2fff::7", "nodad", "0.0.0.0"}, {"198.20.0.7", "", "0.0.0.0"}, {"198.20.0.7", "", "::"}} {
		h.run("ip addr flush dev eth0")
		h.run("ip addr add " + c.addr + " dev eth0 " + c.options)
		p := h.spawn(os.Getenv(agentVar), "agent", "-plaintext", "send", "-bind", net.JoinHostPort(c.bind, "0"))
		for _, text := range []string{"no private IP address found", c.addr, "-advertise"} {
			p.await(text, 1)
		}
	}
}

func (h *host) addDockerBridge() {
	h.run("ip link add docker0 type bridge")
	h.run("ip addr add 172.17.0.1/16 dev docker0")
	h.run("ip link set docker0 up")
}

func containerBridgeIsNamed(t *testing.T, nw *network) {
	for _, h := range nw.hosts {
		h.run(fmt.Sprintf("ip addr add 203.0.113.%d/24 dev eth0", h.number))
		h.run("ip route add default dev eth0")
		h.addDockerBridge()
	}
	nw.hosts[0].spawnAgent().await("advertises a container bridge", 1)
	p := nw.hosts[1].spawnAgent("-join", "203.0.113.1")
	p.await("set AdvertiseAddr, for example to 203.0.113.2", 1)
	if strings.Contains(p.output.String(), joinedEvent) {
		t.Errorf("it has joined:\n%s", &p.output)
	}
}

// The seed runs in a container of the second host.
func bridgeToTheSeedIsAdvertised(_ *testing.T, nw *network) {
	container, h := nw.hosts[0], nw.hosts[1]
	container.run("ip addr add 172.17.0.2/16 dev eth0")
	h.addDockerBridge()
	h.run("ip link set eth0 master docker0")
	seed := container.spawnAgent()
	h.spawnAgent("-join", "172.17.0.2").await(joinedEvent, 1)
	seed.await("172.17.0.1:7946", 1)
}

// Plain agents have no push/pull that could bring a message later. Three messages fill a packet, and
// random text does not shrink.
func messagesCrossANarrowPath(t *testing.T, nw *network, addresses func(h, seed *host) []string) {
	var agents []*process
	for _, h := range nw.hosts {
		h.mtu(1280)
		h.dropOut("ip frag-off & 0x3fff != 0")
		h.dropOut("ip6 nexthdr ipv6-frag")
		agents = append(agents, h.spawnAgent(append(addresses(h, nw.hosts[0]), "-plain", "-stdin")...))
	}
	for _, a := range agents {
		a.await(joinedEvent, 2)
	}
	var text []byte
	random := rand.New(rand.NewPCG(1, 1))
	for range 12 {
		for range 420 {
			text = append(text, byte('!'+random.IntN(94)))
		}
		text = append(text, '\n')
	}
	began := time.Now()
	agents[0].input.Write(text)
	for _, a := range agents[1:] {
		a.await(`"event":"message"`, 12)
	}
	t.Log("twelve messages arrived after", round(time.Since(began)))
}

// serveNames starts a name server with the lines of a hosts file.
func (h *host) serveNames(hosts string) {
	t := h.net.t
	t.Helper()
	for _, tool := range []string{"dnsmasq", "unshare", "mount"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(tool, "is not installed")
		}
	}
	h.spawn("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/test/",
		"--addn-hosts="+writeTemporary(t, hosts)).await("dnsmasq: read ", 1)
}

// joinByName starts an agent that has the resolv.conf of a pod.
func (h *host) joinByName(server *host, name string) *process {
	conf := writeTemporary(h.net.t, "nameserver "+ip4(server.number)+"\nsearch svc.test\noptions ndots:5\n")
	return h.spawn("unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, conf,
		os.Getenv(agentVar), "agent", "-name", h.name(), "-json", "-log", "debug", "-plaintext", "send", "-bind", ip4(h.number), "-join", name)
}

func writeTemporary(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func searchDomainsComeFirst(t *testing.T, nw *network, dropTCP bool) {
	seed, nonMember, h := nw.hosts[0], nw.hosts[1], nw.hosts[2]
	seed.serveNames(ip4(1) + " members.test.svc.test\n" + ip4(2) + " members.test\n")
	if dropTCP {
		seed.filterIn("tcp dport 53 counter drop")
	}
	seed.spawnAgent(seed.addresses(seed)...)
	nonMember.spawnAgent(nonMember.addresses(nonMember)...)
	p := h.joinByName(seed, "members.test")
	p.await(joinedEvent, 1)
	if strings.Contains(p.output.String(), nonMember.name()) {
		t.Errorf("the name without the search domain was joined:\n%s", &p.output)
	}
	if rules, err := seed.ns.run("nft list ruleset"); dropTCP && !strings.Contains(rules, "packets 0 ") {
		t.Errorf("the agent has waited for DNS over TCP: %s %v", rules, err)
	}
}

// An answer over UDP has room for some 70 records. The seed's host has all addresses, and no agent.
func allRecordsOfALargeAnswerCount(t *testing.T, nw *network) {
	const records = 200
	server, h := nw.hosts[0], nw.hosts[1]
	var hosts strings.Builder
	for i := range records {
		fmt.Fprintf(&hosts, "192.0.2.%d members.test.svc.test\n", i+1)
	}
	server.run("ip route add local 192.0.2.0/24 dev lo")
	h.run("ip route add 192.0.2.0/24 via " + ip4(1))
	server.serveNames(hosts.String())
	server.run("nft add table inet fence")
	server.run("nft add set inet fence dialed { type ipv4_addr ; flags dynamic ; }")
	server.filterIn("tcp dport 7946 add @dialed { ip daddr }")
	h.joinByName(server, "members.test").await("no other member yet", 1)
	if set, err := server.ns.run("nft list set inet fence dialed"); strings.Count(set, "192.0.2.") != records {
		t.Errorf("%d of %d addresses were dialed, %v", strings.Count(set, "192.0.2."), records, err)
	}
}
