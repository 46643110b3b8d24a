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

// A node that listens on all interfaces advertises the first private address of its host, as v0.7.0 does. On a host
// with a public address that is often the address of a container bridge. It serves a cluster on that host and in its
// containers, and the node chooses before it knows its seeds. So the address stays, and streams to other hosts
// fail with an error that names the bridge.

// bridgeName matches the bridges that Docker, Podman, nerdctl, LXC, LXD, Incus and libvirt hide behind NAT.
// Those of Kubernetes are not among them, because other hosts have routes to them.
var bridgeName = regexp.MustCompile(`^((docker|podman|cni-podman|nerdctl|lxcbr|lxdbr|incusbr|virbr)[0-9]+|docker_gwbridge|br-[0-9a-f]{12})$`)

// dockerDefault is the address of Docker's bridge on every host.
var dockerDefault = netip.MustParseAddr("172.17.0.1")

// Bridge knows whether the address that a transport has chosen to advertise is on a container bridge. The zero
// value knows of none. All methods may be called from any goroutine.
type Bridge struct{ chosen atomic.Pointer[hostAddr] }

// onBridge reports whether a is on a bridge behind NAT. Docker's own choice for docker0 ends in .0.1. Networks such as flannel give
// each host another subnet there, and route it.
func (a hostAddr) onBridge() bool {
	if a.link == "docker0" {
		return strings.HasSuffix(a.addr.String(), ".0.1")
	}
	return a.addr == dockerDefault || bridgeName.MatchString(a.link)
}

// Chose notes the address that the transport has chosen. An invalid one says that the program has chosen.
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

// Warn logs that the chosen address is on a bridge, if it is. A seed dials nobody, so only its log can say that.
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

// leadsTo is Check for a destination to which the system sends from source. all are the addresses of this host.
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
