package netns

import (
	"cmp"
	"fmt"
	"sync"
	"testing"
	"time"
)

// outage is a fault of what stands between healthy members and the network.
type outage struct {
	name    string // of the subtest
	what    string
	quick   bool
	members int // 0 means 8
	victims int // 0 means 1
	times   int // 0 means once
	deploy  deployment
	fault   fault
	lasts   time.Duration
}

const (
	brief = 300 * time.Millisecond

	// aftermath is how long a cluster is watched after an outage. A suspicion that the outage has
	// begun and that others confirm ends within this time.
	aftermath = shortestSuspicion + 3*time.Second
)

var (
	meshed = sidecar(inbound | outbound)

	policyRestart = inTurn(rejectAll, resetStreams)
	dockerRestart = inTurn(noWayOut, restartProxy)
	meshRestart   = inTurn(rejectAll, restartProxy)
	stalledProxy  = inTurn(stall, restartProxy)

	// What the faults above are called in the table.
	policyText = "streams are reset, and both directions rejected"
	dockerText = "the proxy for a container's ports and its way out are gone"
	meshText   = "a sidecar for both directions is killed, and all is rejected"
)

var outages = []outage{
	{name: "keepalive", what: "a firewall rejects all input when keepalives are due", quick: true, deploy: onHost, fault: inTurn(rejectInput, keepalivesDue), lasts: time.Second},
	{name: "conntrack", what: "a firewall forgets its connections and rejects input; keepalives are due", quick: true, deploy: stateful, fault: inTurn(forgetStreams, rejectInput, keepalivesDue), lasts: time.Second},
	{name: "dnat", what: "the rules and connections of DNAT are gone; keepalives are due", deploy: behindDNAT, fault: reloadRules, lasts: time.Second},
	{name: "snat", what: "the same with SNAT that changes ports", deploy: behindSNAT, fault: reloadRules, lasts: time.Second},

	{name: "policy", what: policyText, quick: true, deploy: onHost, fault: policyRestart, lasts: brief},
	{name: "policy-short", what: policyText, deploy: onHost, fault: policyRestart, lasts: 150 * time.Millisecond},
	{name: "policy-long", what: policyText, deploy: onHost, fault: policyRestart, lasts: 3 * time.Second},
	{name: "policy-often", what: policyText, times: 8, deploy: onHost, fault: policyRestart, lasts: brief},
	{name: "policy-pair", what: policyText, members: 2, deploy: onHost, fault: policyRestart, lasts: time.Second},
	{name: "policy-trio", what: policyText, members: 3, deploy: onHost, fault: policyRestart, lasts: time.Second},
	{name: "policy-two", what: policyText, victims: 2, deploy: onHost, fault: policyRestart, lasts: time.Second},
	{name: "policy-all", what: policyText, victims: 8, deploy: onHost, fault: policyRestart, lasts: time.Second},
	{name: "policy-drop", what: "streams are reset, and both directions dropped", deploy: onHost, fault: inTurn(dropAll, resetStreams), lasts: 2500 * time.Millisecond},

	{name: "docker", what: dockerText, quick: true, deploy: published, fault: dockerRestart, lasts: brief},
	{name: "docker-long", what: dockerText, deploy: published, fault: dockerRestart, lasts: 3 * time.Second},
	{name: "docker-often", what: dockerText, times: 8, deploy: published, fault: dockerRestart, lasts: brief},
	{name: "docker-pair", what: dockerText, members: 2, deploy: published, fault: dockerRestart, lasts: time.Second},
	{name: "docker-trio", what: dockerText, members: 3, deploy: published, fault: dockerRestart, lasts: time.Second},
	{name: "docker-two", what: dockerText, victims: 2, deploy: published, fault: dockerRestart, lasts: time.Second},
	{name: "rootless", what: "the same, with a proxy on the way out too", deploy: rootless, fault: dockerRestart, lasts: time.Second},

	{name: "sidecar", what: "a sidecar for incoming streams is killed while the member stalls", quick: true, deploy: sidecar(inbound), fault: stalledProxy, lasts: brief},
	{name: "sidecar-long", what: "a sidecar for incoming streams is killed while the member stalls", deploy: sidecar(inbound), fault: stalledProxy, lasts: 3 * time.Second},
	{name: "egress", what: "a sidecar for outgoing streams is killed, and all is rejected", deploy: sidecar(outbound), fault: meshRestart, lasts: time.Second},
	{name: "mesh", what: meshText, quick: true, deploy: meshed, fault: meshRestart, lasts: time.Second},
	{name: "mesh-pair", what: meshText, members: 2, victims: 2, deploy: meshed, fault: meshRestart, lasts: time.Second},
	{name: "mesh-all", what: meshText, victims: 8, deploy: meshed, fault: meshRestart, lasts: time.Second},
	{name: "mesh-idle", what: "a sidecar closes streams that are idle for 2 s; all is dropped", times: 2, deploy: sidecar(inbound|outbound, "timeout tunnel 2s"), fault: dropAll, lasts: 2500 * time.Millisecond},

	{name: "tproxy", what: "a proxy that keeps source addresses is killed, and its router forwards nothing", deploy: transparent(keepsAddress), fault: meshRestart, lasts: time.Second},
	{name: "invisible", what: "a proxy that keeps source addresses and ports is killed", deploy: transparent(keepsAddressAndPort), fault: restartProxy, lasts: time.Second},
	{name: "invisible-stall", what: "the same while the member stalls", quick: true, deploy: transparent(keepsAddressAndPort), fault: stalledProxy, lasts: brief},
	{name: "invisible-cut", what: "the same, and its router forwards nothing", deploy: transparent(keepsAddressAndPort), fault: meshRestart, lasts: time.Second},
}

// No outage makes a cluster of this library remove a healthy member. The table has the counts of
// both libraries.
func TestOutages(t *testing.T) {
	rows := newComparison(t, "outage: how often a healthy member was removed", bothLibraries)
	for _, o := range outages {
		if *mode == modeQuick && !o.quick {
			continue
		}
		o.members, o.victims, o.times = cmp.Or(o.members, 8), cmp.Or(o.victims, 1), cmp.Or(o.times, 1)
		what := fmt.Sprintf("%s: %s (%d × %v, %d of %d members)", o.name, o.what, o.times, o.lasts, o.victims, o.members)
		rows.compare(o.name, what, o.run)
	}
}

func (o outage) run(t *testing.T, l library) (seen string) {
	nw, sites := newSites(t, l, o.members, o.victims, o.deploy)
	for range o.times {
		time.Sleep(settleTime)
		over := time.After(o.lasts)
		var faults sync.WaitGroup
		for _, s := range sites[1:] {
			faults.Go(func() { o.fault(s, o.lasts) })
		}
		o.fault(sites[0], o.lasts)
		faults.Wait()
		<-over
	}
	removed := nw.watch(0, aftermath)
	seen = fmt.Sprint(len(removed))
	if missing := len(removed) + o.members*o.members - len(nw.log.since(0, "joined", nil)); missing > 0 {
		seen += fmt.Sprintf(", %d not back", missing)
	}
	if l == ours {
		nw.none(removed)
	}
	return seen
}

// The old process of a reloaded haproxy ends with its last stream, so no idle connection may lead
// through it.
func TestProxyReload(t *testing.T) {
	rows := newComparison(t, "reload of haproxy: its old process", bothLibraries)
	reload := func(name string, deploy deployment) {
		rows.compare(name, name, func(t *testing.T, l library) string {
			nw, sites := newSites(t, l, 6, 1, deploy)
			s := sites[0]
			time.Sleep(settleTime)
			seen := "ends"
			select {
			case <-s.relay.(*haproxy).reload():
			case <-time.After(joinTime): // twice the time that an ordinary stream may last
				seen = "stays"
			}
			if l == ours {
				nw.none(nw.log.since(0, "failed", nil))
				if seen != "ends" {
					t.Errorf("the old process stays, with the streams to %v", s.streams(""))
				}
			}
			return seen
		})
	}
	reload("mesh", meshed)
	if *mode == modeFull {
		reload("sidecar", sidecar(inbound))
		reload("egress", sidecar(outbound))
		reload("tproxy", transparent(keepsAddress))
	}
}
