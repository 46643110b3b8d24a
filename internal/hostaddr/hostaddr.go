//go:build !js && !android && !aix

// Package hostaddr lists the addresses of this host, in the order in which hashicorp/memberlist
// would choose them.
package hostaddr

import (
	"net/netip"

	sockaddr "github.com/hashicorp/go-sockaddr"
)

// Private returns the private addresses, those on the interface of the default route first.
func Private() ([]netip.Addr, error) { return convert(sockaddr.GetPrivateInterfaces()) }

// Public returns the public addresses, in the same order.
func Public() ([]netip.Addr, error) { return convert(sockaddr.GetPublicInterfaces()) }

func convert(interfaces sockaddr.IfAddrs, err error) ([]netip.Addr, error) {
	var addrs []netip.Addr
	for _, i := range interfaces {
		if ip := sockaddr.ToIPAddr(i.SockAddr); ip != nil {
			if addr, ok := netip.AddrFromSlice(*(*ip).NetIP()); ok {
				addrs = append(addrs, addr.Unmap())
			}
		}
	}
	return addrs, err
}
