//go:build js || android || aix

// These systems do without go-sockaddr, because the versions that compile on them would force
// upgrades of a program's other dependencies.

package hostaddr

import (
	"net"
	"net/netip"
)

// Private returns the private addresses, in the order of the interfaces.
func Private() ([]netip.Addr, error) { return list(true) }

// Public returns the public addresses, in the same order.
func Public() ([]netip.Addr, error) { return list(false) }

func list(private bool) (addrs []netip.Addr, err error) {
	shared := netip.MustParsePrefix("100.64.0.0/10") // RFC 6598
	all, err := net.InterfaceAddrs()
	for _, a := range all {
		prefix, _ := netip.ParsePrefix(a.String())
		if addr := prefix.Addr(); addr.IsGlobalUnicast() && private == (addr.IsPrivate() || shared.Contains(addr)) {
			addrs = append(addrs, addr)
		}
	}
	return addrs, err
}
