package sockets

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/swimguard/memberlist/internal/logs"
)

// A node that listens on all interfaces advertises the first private address of its host, as
// hashicorp/memberlist does. On a host with a public address, that is often the address of a
// container bridge, which other hosts cannot reach. The node keeps the address, because it works
// for a cluster within that host and its containers, and because the seeds are not known yet.
// Instead, streams to other hosts fail with an error that names the bridge.

// bridgeName matches the bridges that Docker, Podman, nerdctl, LXC, LXD, Incus and libvirt put
// behind NAT. It leaves out the bridges of Kubernetes, because other hosts have routes to those.
var bridgeName = regexp.MustCompile(`^((docker|podman|cni-podman|nerdctl|lxcbr|lxdbr|incusbr|virbr)[0-9]+|docker_gwbridge|br-[0-9a-f]{12})$`)

// dockerDefault is the address of Docker's bridge on every host.
var dockerDefault = netip.MustParseAddr("172.17.0.1")

// Bridge remembers whether a transport has chosen to advertise the address of a container bridge.
// The zero value means that it has not. All methods are safe for concurrent use.
type Bridge struct{ chosen atomic.Pointer[hostAddr] }

// onBridge reports whether a is on a bridge behind NAT. docker0 qualifies only with Docker's
// default addresses, which end in .0.1. Networks such as flannel give docker0 a different, routed
// subnet on each host.
func (a hostAddr) onBridge() bool {
	if a.link == "docker0" {
		return strings.HasSuffix(a.addr.String(), ".0.1")
	}
	return a.addr == dockerDefault || bridgeName.MatchString(a.link)
}

// Chose records the address that the transport has chosen to advertise. The zero addr means that
// the program has set the address itself.
func (b *Bridge) Chose(addr netip.Addr) {
	b.chosen.Store(nil)
	if !addr.IsValid() {
		return
	}
	for _, a := range hostAddrs() {
		if a.addr == addr && a.onBridge() {
			b.chosen.Store(&a)
		}
	}
}

// Warn logs a warning if the chosen address is on a bridge. A seed dials nobody and so gets no
// error from Check; this warning is its operator's only hint.
func (b *Bridge) Warn(log *logs.Logger) {
	if a := b.chosen.Load(); a != nil {
		log.Write(logs.BridgeAdvertised, a.addr, a.link)
	}
}

// Check returns an error if the chosen address is on a bridge, and addr is on another host.
func (b *Bridge) Check(addr string) error {
	chosen := b.chosen.Load()
	if chosen == nil {
		return nil
	}
	to, _ := netip.ParseAddrPort(addr) // invalid for a host name
	return chosen.leadsTo(to.Addr().Unmap(), sourceFor(to), hostAddrs())
}

// leadsTo implements Check. source is the local address from which the system would send to the
// destination, and all lists the addresses of this host.
func (a hostAddr) leadsTo(to, source netip.Addr, all []hostAddr) error {
	near := func(own hostAddr) bool {
		if own.addr == to.WithZone("") {
			return true // the destination is this host
		}
		return own.addr == source.WithZone("") && own.onBridge()
	}
	toThisHost := to.IsLoopback() || to.IsUnspecified()
	if !source.IsValid() || toThisHost || slices.ContainsFunc(all, near) {
		return nil
	}
	return fmt.Errorf("this node advertises %v, the address of the container bridge %s, which does not lead to %v: set AdvertiseAddr, for example to %v",
		a.addr, a.link, to, source.WithZone(""))
}
