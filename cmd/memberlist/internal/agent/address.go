package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/hostaddr"
	"github.com/swimguard/memberlist/internal/resolve"
)

func (o *Options) addresses(c *memberlist.Config) (err error) {
	defaultPort := c.BindPort
	if o.bind != "" {
		c.BindAddr, c.BindPort, err = splitAddress(o.bind, c.BindAddr, c.BindPort)
		if err != nil {
			return fmt.Errorf("-bind: %w", err)
		}
	}
	if o.serf.iface != "" {
		c.BindAddr, err = addressOn(o.serf.iface, c.BindAddr)
		if err != nil {
			return fmt.Errorf("-iface: %w", hostError{err})
		}
	}
	c.AdvertisePort = c.BindPort
	if !o.serf.invokedAsSerf {
		defaultPort = c.BindPort
	}
	if o.advertise != "" {
		c.AdvertiseAddr, c.AdvertisePort, err = splitAddress(o.advertise, "", defaultPort)
		if err != nil {
			return fmt.Errorf("-advertise: %w", err)
		}
		if c.AdvertiseAddr == "" || net.ParseIP(c.AdvertiseAddr).IsUnspecified() {
			// Accept this address when invoked as serf, because Serf's help gives 0.0.0.0 as the
			// default.
			if !o.serf.invokedAsSerf {
				return fmt.Errorf("-advertise %q: must have the IP address at which others reach this member", o.advertise)
			}
			c.AdvertiseAddr, c.AdvertisePort = "", c.BindPort
		}
	}
	return nil
}

// checkAdvertised refuses the library's fallback of advertising loopback. An agent that starts
// before its host has an address must fail, so that it is restarted.
func checkAdvertised(c *memberlist.Config, advertised net.IP) error {
	libraryChooses := c.Transport == nil && c.AdvertiseAddr == "" && net.ParseIP(c.BindAddr).IsUnspecified()
	if libraryChooses && advertised.IsLoopback() {
		return fmt.Errorf("-bind %q: no private IP address found, and explicit IP not provided; %s", c.BindAddr, hostaddr.Advice("-advertise"))
	}
	return nil
}

var errPort = errors.New("the port must be a number from 0 to 65535")

// splitAddress parses host, host:port, [ip]:port or :port, and returns an IP address. host and port
// are the defaults for a missing part.
func splitAddress(text, host string, port int) (string, int, error) {
	h, p, err := net.SplitHostPort(text)
	if err != nil { // there is no port
		h = text
		p = strconv.Itoa(port)
	}
	if h != "" || err != nil {
		ip, err := lookUp(h)
		if err != nil {
			return "", 0, resolve.AdviseBrackets(text, err)
		}
		host = ip.String()
	}
	n, err := strconv.ParseUint(p, 10, 16)
	if err != nil {
		return "", 0, errPort
	}
	return host, int(n), nil
}

// hostName matches a DNS name. It requires a letter in the last label, so that a mistyped IP
// address is not looked up.
var hostName = regexp.MustCompile(`^([\w-]+\.)*[\w-]*[a-zA-Z][\w-]*\.?$`)

// lookUp parses host as an IP address, or else resolves it as a host name. It prefers IPv4.
func lookUp(host string) (netip.Addr, error) {
	if ip, err := resolve.ParseIP(host); err == nil {
		return ip, nil
	} else if !hostName.MatchString(host) {
		return ip, errors.New("that is not an IP address or a host name; write ip:port, such as 10.0.0.1:7946")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	ips, err := resolve.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("that is not an IP address, and %w", err)
	}
	return preferred(ips), nil
}

// preferred returns the first IPv4 address in ips, or the first address if none is IPv4.
func preferred(ips []netip.Addr) netip.Addr {
	return slices.MinFunc(ips, func(a, b netip.Addr) int { return cmp.Compare(a.Unmap().BitLen(), b.Unmap().BitLen()) }).Unmap()
}

// addressOn returns bind if the named interface has that address. For 0.0.0.0 it returns an address
// of the interface that is not link-local.
func addressOn(name, bind string) (string, error) {
	iface, err := net.InterfaceByName(name)
	if err != nil {
		return "", err
	}
	addrs, err := iface.Addrs()
	if err != nil {
		return "", err
	}
	wanted, _ := netip.ParseAddr(bind)
	var usable []netip.Addr
	for _, addr := range addrs {
		if prefix, err := netip.ParsePrefix(addr.String()); prefix.Addr() == wanted.WithZone("") {
			return bind, nil
		} else if err == nil && !prefix.Addr().IsLinkLocalUnicast() {
			usable = append(usable, prefix.Addr())
		}
	}
	if !wanted.IsUnspecified() {
		return "", fmt.Errorf("the interface does not have the address %s of -bind", bind)
	} else if len(usable) == 0 {
		return "", fmt.Errorf("the interface has no usable address among %v", addrs)
	}
	return preferred(usable).String(), nil
}
