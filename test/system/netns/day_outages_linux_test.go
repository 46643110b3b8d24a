package netns

import (
	"fmt"
	"syscall"
	"time"
)

// dayRules reject the protocols that are in the sets. The elements have timeouts, so the kernel
// ends an outage in time also on a busy machine.
const dayRules = `nft add table inet wall
	; add set inet wall in { type inet_proto ; flags timeout ; }
	; add set inet wall out { type inet_proto ; flags timeout ; }
	; add chain inet wall input { type filter hook input priority 0 ; }
	; add rule inet wall input iifname eth0 meta l4proto @in meta l4proto tcp reject with tcp reset
	; add rule inet wall input iifname eth0 meta l4proto @in reject
	; add chain inet wall output { type filter hook output priority 0 ; }
	; add rule inet wall output tcp flags rst accept
	; add rule inet wall output oifname eth0 meta l4proto @out meta l4proto tcp reject with tcp reset
	; add rule inet wall output oifname eth0 meta l4proto @out reject`

// dayFirewall is what a firewall does while it is reloaded. It always rejects what arrives.
type dayFirewall struct {
	what        string
	out         bool // it rejects what leaves
	own, others bool // streams are reset at this end, at the other end
}

var (
	dayPolicyAgent = dayFirewall{what: "both directions, and resets its streams", out: true, own: true}
	dayFirewalls   = []dayFirewall{
		{what: "its input"},
		{what: "its input, and resets its streams", own: true},
		{what: "its input, and only the others see their streams reset", others: true},
		dayPolicyAgent,
	}
)

// reloadFirewall returns when the outage is over.
func (d *day) reloadFirewall(s *dayServer, f dayFirewall) { d.sleep(d.closeFirewall(s, f)) }

// reloadFirewalls does what a tool for configuration does, on all servers at about the same time.
func (d *day) reloadFirewalls() {
	f := dayPick(d, dayFirewalls...)
	for _, s := range d.shuffled(d.servers) {
		d.closeFirewall(s, f)
		d.sleep(d.upTo(300 * time.Millisecond))
	}
	d.sleep(time.Second)
}

// closeFirewall begins an outage of up to a second, and returns its length.
func (d *day) closeFirewall(s *dayServer, f dayFirewall) time.Duration {
	lasts := 300*time.Millisecond + d.upTo(700*time.Millisecond)
	d.say("for %v %s rejects %s", lasts, s.name(), f.what)
	d.record.count("firewall outage")
	elements := fmt.Sprintf("{ tcp timeout %[1]dms , udp timeout %[1]dms }", lasts.Milliseconds())
	line := "nft add element inet wall in " + elements
	if f.out {
		line += " ; add element inet wall out " + elements
	}
	s.run(line)
	if f.own {
		s.run("ss --kill -Htn state established not dst 127.0.0.1")
	}
	for _, other := range d.servers {
		if f.others && other != s {
			other.run("ss --kill -Htn state established dst " + s.ip)
		}
	}
	return lasts
}

// shortOutage may begin an outage that overlaps with the caller's next step.
func (d *day) shortOutage() {
	switch d.rand.IntN(6) {
	case 0, 1:
		d.sleep(2 * time.Second) // two outages must not make a long one
		d.closeFirewall(d.one(), dayPick(d, dayFirewalls...))
	case 2:
		dayPick(d, d.reloadProxy, d.restartProxy)()
	}
}

// reloadProxy starts a new worker. The old one keeps its streams.
func (d *day) reloadProxy() {
	d.say("reload haproxy")
	d.awaitLine(d.proxy, func() { d.proxy.signal(syscall.SIGUSR2) })
	d.awaitMaster()
}

// restartProxy ends all streams through the proxy, and refuses new ones for up to a second.
func (d *day) restartProxy() {
	signal, down := dayPick(d, syscall.SIGTERM, syscall.SIGKILL), d.upTo(time.Second)
	d.say("haproxy is %v, and starts after %v", signal, down)
	d.proxy.signal(signal)
	d.awaitEnd(d.proxy)
	d.sleep(down)
	d.startProxy()
}

// withoutDNS stops the DNS server, calls f, and starts the server some time later.
func (d *day) withoutDNS(after time.Duration, f func()) {
	d.say("stop dnsmasq")
	d.dns.signal(syscall.SIGKILL)
	d.awaitEnd(d.dns)
	d.dns = nil
	f()
	d.sleep(after)
	d.say("start dnsmasq")
	d.startDNS()
}
