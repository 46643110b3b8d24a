package netns

import (
	"fmt"
	"os"
	"os/exec"
)

// site is a host with what stands between its member and the network.
type site struct {
	*host
	inner           *namespace // of the member: the host's own, or that of a container
	bind, advertise string     // the member's addresses
	mebibytes       int        // of memory that the member fills
	natRules        string     // for nft
	relay           relay      // nil without a proxy
	ruleSets        int        // how many tables the method during has made
}

func newSite(h *host) *site {
	return &site{host: h, inner: h.ns, bind: ip4(h.number), advertise: ip4(h.number)}
}

// relay is a proxy that can end and start again.
type relay interface {
	start()
	stop()
}

// deployment prepares a site before its member starts.
type deployment func(*site)

func onHost(*site) {}

// requires skips the test if a program is missing.
func (s *site) requires(program string) {
	s.net.t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		s.net.t.Skipf("%s is not installed (Debian: apt-get install %[1]s)", program)
	}
}

func (s *site) sysctl(name, value string) {
	s.net.t.Helper()
	s.do(func() error { return os.WriteFile("/proc/sys/net/"+name, []byte(value), 0) })
}

// contain gives the member a namespace of its own, for which the host is the router.
func (s *site) contain() {
	s.net.t.Helper()
	gateway := fmt.Sprintf("198.19.%d.1", s.number)
	s.inner, s.bind = mustNamespace(s.net.t), fmt.Sprintf("198.19.%d.2", s.number)
	if _, err := s.ns.run("ip link add inside type veth peer name eth0 netns /proc/self/fd/3", s.inner.file); err != nil {
		s.net.t.Fatal(err)
	}
	s.run("ip addr add " + gateway + "/24 dev inside")
	s.run("ip link set inside up")
	s.sysctl("ipv4/ip_forward", "1")
	for _, line := range []string{"link set lo up", "link set eth0 up", "addr add " + s.bind + "/24 dev eth0", "route add default via " + gateway} {
		s.net.must(s.inner, "ip "+line)
	}
}

// translate adds a rule for addresses to the host. hook is prerouting, output or postrouting.
func (s *site) translate(hook, rule string) {
	s.net.t.Helper()
	rules := fmt.Sprintf("add table ip nat ; add chain ip nat %s { type nat hook %[1]s priority 0 ; } ; add rule ip nat %[1]s %s ; ", hook, rule)
	if _, err := s.ns.run("nft " + rules); err != nil {
		s.net.t.Skip("the kernel cannot translate addresses: ", err)
	}
	s.natRules += rules
}

// behindNAT is a container whose ports the kernel publishes. masquerade is the statement of nft for
// the way out.
func behindNAT(masquerade string) deployment {
	return func(s *site) {
		s.contain()
		s.translate("postrouting", "oifname eth0 "+masquerade)
		s.translate("prerouting", "iifname eth0 meta l4proto { tcp, udp } th dport 7946 dnat to "+s.bind)
	}
}

var (
	behindDNAT = behindNAT("masquerade")
	behindSNAT = behindNAT("masquerade random") // changes the ports on the way out
)

// published is a container whose ports a proxy in user space publishes, as Docker's does.
func published(s *site) {
	s.contain()
	s.translate("postrouting", "oifname eth0 masquerade")
	s.use(&portProxy{site: s})
}

// rootless is published, but the streams on the way out pass a proxy too.
func rootless(s *site) {
	s.contain()
	s.translate("postrouting", "oifname eth0 masquerade")
	s.translate("prerouting", "iifname inside tcp dport 7946 redirect to "+haproxyPort)
	s.use(relays{&portProxy{site: s}, &haproxy{site: s, source: "0.0.0.0"}})
}

// The directions in which a sidecar takes streams.
const (
	inbound = 1 << iota
	outbound
)

// sidecar redirects the member's streams to a haproxy on its host, as a service mesh does. The
// streams on the way out keep their source address. Packets go directly. settings are for haproxy.
func sidecar(directions int, settings ...string) deployment {
	return func(s *site) {
		const own = "20000-29999" // the source ports of haproxy, below those that the kernel chooses
		if directions&inbound != 0 {
			s.translate("prerouting", "tcp dport 7946 redirect to "+haproxyPort)
		}
		if directions&outbound != 0 {
			s.translate("output", "tcp dport 7946 tcp sport != "+own+" redirect to "+haproxyPort)
		}
		s.use(&haproxy{site: s, source: s.bind + ":" + own, settings: settings})
	}
}

// What a transparent proxy keeps of the source of a stream, in the words of haproxy.
const (
	keepsAddress        = "clientip"
	keepsAddressAndPort = "client"
)

// transparent is a container with a routed address. Its router hands the streams of both directions
// to a haproxy (TPROXY), and refuses them while no haproxy runs.
func transparent(keeps string) deployment {
	return func(s *site) {
		s.contain()
		s.advertise = s.bind
		for _, other := range s.net.except(s.host) {
			other.run("ip route add " + s.bind + " via " + ip4(s.number))
		}
		s.run("ip rule add fwmark 1 lookup 100")
		s.run("ip route add local default dev lo table 100")
		if _, err := s.ns.run(`nft table ip divert {
			chain pre { type filter hook prerouting priority mangle ;
				meta l4proto tcp socket transparent 1 meta mark set 1 accept ;
				tcp dport 7946 tproxy to :` + haproxyPort + ` meta mark set 1 accept ; } ;
			chain through { type filter hook forward priority 0 ; meta l4proto tcp reject with tcp reset ; } ; }`); err != nil {
			s.net.t.Skip("the kernel has no transparent proxies: ", err)
		}
		s.use(&haproxy{site: s, bindOptions: "transparent", source: "0.0.0.0 usesrc " + keeps})
	}
}

// stateful is a host whose firewall resets the streams that it has not seen begin.
func stateful(s *site) {
	s.filterIn("ct state established,related accept")
	s.filterIn("tcp flags & (syn|ack) != syn reject with tcp reset")
}

// stealthy is a host whose closed ports do not answer.
func stealthy(s *site) {
	s.dropOut("tcp flags & rst == rst")
	s.dropOut("meta l4proto icmp")
}

// use starts the site's proxy. The proxy ends with the test.
func (s *site) use(r relay) {
	s.relay = r
	r.start()
	s.net.t.Cleanup(r.stop)
}

// relays are proxies that end together.
type relays []relay

func (rs relays) start() {
	for _, r := range rs {
		r.start()
	}
}

func (rs relays) stop() {
	for _, r := range rs {
		r.stop()
	}
}
