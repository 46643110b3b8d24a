package sockets

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/resolve"
)

// lookupTimeout is short, because the start of a node waits for the answer and can do without it.
const lookupTimeout = 2 * time.Second

// Loopback is 127.0.0.1.
var Loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// Named returns the address of this host that a program means by text: a host name or an IP address,
// perhaps with a port or between spaces. It prefers IPv4. The result is invalid if there is none.
func Named(ctx context.Context, text string) netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	return named(text, hostAddrs(), func(host string) []netip.Addr {
		found, _ := resolve.LookupNetIP(ctx, "ip", host) // a name that does not resolve names no address
		return found
	})
}

func named(text string, own []hostAddr, lookup func(host string) []netip.Addr) (best netip.Addr) {
	text = strings.TrimSpace(text)
	if host, _, err := net.SplitHostPort(text); err == nil {
		text = host
	}
	text = strings.Trim(text, "[]")
	var found []netip.Addr
	switch ip, err := netip.ParseAddr(text); {
	case strings.EqualFold(strings.TrimSuffix(text, "."), "localhost"):
		return Loopback
	case ip.IsLoopback():
		return ip.Unmap()
	case err == nil:
		found = []netip.Addr{ip}
	case text != "":
		found = lookup(text)
	}
	for _, ip := range found {
		// Loopback is left out: Debian resolves the host's own name to 127.0.1.1, and other hosts do not.
		ip = ip.Unmap()
		usable := ip.IsGlobalUnicast() && slices.ContainsFunc(own, func(a hostAddr) bool { return a.addr == ip })
		if usable && (!best.IsValid() || ip.Less(best)) {
			best = ip
		}
	}
	return best
}
