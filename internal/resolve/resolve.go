// Package resolve turns the arguments of Join into IP addresses and ports.
package resolve

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	// systemConfig is the configuration file of the system's resolver.
	systemConfig = "/etc/resolv.conf"

	// tcpTimeout limits a DNS query over TCP. System resolvers give up on a server after the same
	// time.
	tcpTimeout = 5 * time.Second

	// maxConfig bounds, in bytes, how far a resolv.conf is read to find a name server.
	maxConfig = 64 << 10

	// maxAddresses bounds the addresses for one argument, because Join contacts each
	// of them and DNS may answer with thousands.
	maxAddresses = 1024
)

// Resolver turns an argument of Join into addresses.
type Resolver struct {
	Port       uint16 // for arguments without a port
	ConfigPath string // a file in the form of resolv.conf; empty means that of the system
	System     Lookup

	// FellBack is called when DNS over TCP has failed and System is used instead.
	FellBack func(host string, err error)
}

// Lookup is the type of net.Resolver.LookupNetIP.
type Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

// ParseIP is like netip.ParseAddr, but also accepts an IPv6 address in brackets, which programs get
// by cutting the port off "[::1]:7946".
func ParseIP(text string) (netip.Addr, error) {
	if n := len(text); n > 2 && text[0] == '[' && text[n-1] == ']' {
		text = text[1 : n-1]
	}
	if strings.ContainsAny(text, "[]") { // ParseAddr would accept them as part of a zone
		return netip.Addr{}, errors.New("misplaced bracket")
	}
	return netip.ParseAddr(text)
}

// IPAddress returns the address in arg if its host is an IP address. For a host name it returns the
// zero value, because DNS may answer differently each time. An error means that arg is malformed.
func IPAddress(arg string, defaultPort uint16) (netip.AddrPort, error) {
	_, host, port, err := split(arg, defaultPort)
	if err != nil {
		return netip.AddrPort{}, err
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return netip.AddrPort{}, nil
	}
	return netip.AddrPortFrom(ip.Unmap(), port), nil
}

// Resolve parses arg, `[name/]host[:port]`, and returns the node name and the addresses of the
// host: at least one unless err is set, without duplicates, in the order in which to try them.
// Unless host is an IP address, it waits for DNS as long as ctx allows.
func (r *Resolver) Resolve(ctx context.Context, arg string) (name string, found []netip.AddrPort, err error) {
	name, host, port, err := split(trimBrackets(arg), r.Port)
	if err != nil {
		return "", nil, err
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return name, []netip.AddrPort{netip.AddrPortFrom(ip.Unmap(), port)}, nil
	}
	ips, err := r.lookup(ctx, host)
	if err != nil {
		return "", nil, err
	}
	seen := make(map[netip.Addr]bool)
	for _, ip := range ips {
		ip = ip.Unmap()
		if !seen[ip] && len(found) < maxAddresses {
			seen[ip] = true
			found = append(found, netip.AddrPortFrom(ip, port))
		}
	}
	if len(found) == 0 {
		return "", nil, fmt.Errorf("no addresses for %q", host)
	}
	return name, found, nil
}

// trimBrackets removes stray brackets around a host without a port, as hashicorp/memberlist does.
// Such brackets are left over when a program splits a printed list, such as "[10.0.0.1 10.0.0.2]",
// or puts "[::1]" into brackets again.
func trimBrackets(arg string) string {
	at := strings.Index(arg, "/") + 1
	host := strings.Trim(arg[at:], "[]")
	colons := strings.Count(host, ":")
	unclosedIPv6 := colons > 1 && !strings.HasSuffix(arg, "]")
	if strings.ContainsAny(host, "[]") || colons == 1 || unclosedIPv6 {
		return arg // it may end in a port
	}
	return arg[:at] + host
}

// split takes an argument of Join apart. The port is the default unless one is given.
// A host with several colons and no brackets is an IPv6 address without a port.
func split(arg string, defaultPort uint16) (name, host string, port uint16, err error) {
	host, port = arg, defaultPort
	if before, after, ok := strings.Cut(arg, "/"); ok {
		name, host = before, after
		if name == "" {
			return "", "", 0, errors.New("empty node name provided")
		}
		if strings.Contains(host, "/") {
			return "", "", 0, errors.New("a second slash: an address is [name/]host[:port], not a URL")
		}
	}
	if err := RefuseDiscoveryPrefix(host); err != nil {
		return "", "", 0, err
	}
	var portText string
	hasPort := false
	if inner, ok := strings.CutPrefix(host, "["); ok {
		var rest string
		host, rest, ok = strings.Cut(inner, "]")
		if !ok {
			return "", "", 0, errors.New("missing ] in address")
		}
		portText, hasPort = strings.CutPrefix(rest, ":")
		if !hasPort && rest != "" {
			return "", "", 0, errors.New("unexpected text after ] in address")
		}
	} else if strings.Count(host, ":") == 1 {
		host, portText, hasPort = strings.Cut(host, ":")
	}
	if hasPort {
		n, err := strconv.ParseUint(portText, 10, 16)
		if err != nil {
			return "", "", 0, fmt.Errorf("invalid port %q: must be 0 to 65535", portText)
		}
		port = uint16(n)
	}
	if host == "" {
		return "", "", 0, errors.New("missing host in address")
	}
	return name, host, port, nil
}

// AdviseBrackets adds a hint to err if arg could be an IPv6 address and a port whose brackets were
// forgotten. Such an argument cannot be refused, because "fd00::1:7946" is also a valid address.
func AdviseBrackets(arg string, err error) error {
	host := arg[strings.Index(arg, "/")+1:]
	colon := strings.LastIndex(host, ":")
	if colon < 0 {
		return err
	}
	meant, malformed := netip.ParseAddrPort("[" + host[:colon] + "]" + host[colon:])
	if malformed != nil {
		return err
	}
	return fmt.Errorf("%w; if %d is the port, write %v", err, meant.Port(), meant)
}

// RefuseDiscoveryPrefix returns an error if address has a discovery prefix of Loki, Alloy or
// Thanos, such as "dns+". The error shows what to write instead.
func RefuseDiscoveryPrefix(address string) error {
	switch prefix, rest, ok := strings.Cut(address, "+"); {
	case !ok || rest == "":
	case prefix == "dns":
		return fmt.Errorf("leave out dns+, because a host name stands for all its addresses: write %.253q", rest)
	case prefix == "dnssrv", prefix == "dnssrvnoa":
		return fmt.Errorf("for SRV records write %.257q in -join or seeds.Parse", "srv:"+rest)
	}
	return nil
}

// lookup resolves a host name. Normally it leaves that to the system, which knows the search
// domains and servers, and retries over TCP after a truncated answer. If ConfigPath names another
// file and host contains a dot, lookup first asks that file's name server over TCP.
func (r *Resolver) lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if r.ConfigPath != "" && r.ConfigPath != systemConfig && strings.Contains(host, ".") {
		ips, err := lookupOverTCP(ctx, r.ConfigPath, host)
		if err == nil && len(ips) > 0 {
			return ips, nil
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		r.FellBack(host, err)
	}
	return r.System(ctx, "ip", host)
}

// lookupOverTCP asks the first name server of a resolv.conf for A and AAAA
// records of the absolute name host.
func lookupOverTCP(ctx context.Context, path, host string) ([]netip.Addr, error) {
	server, err := firstNameServer(path)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, tcpTimeout)
	defer cancel()
	resolver := net.Resolver{
		PreferGo: true,
		// Ignore the network and the server that the resolver asks for. When it gets a TCP
		// connection instead of UDP, it speaks DNS over TCP.
		Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "tcp", server)
		},
	}
	if !strings.HasSuffix(host, ".") {
		host += "."
	}
	return resolver.LookupNetIP(ctx, "ip", host)
}

// firstNameServer returns the host and port of the first name server in a resolv.conf. The address
// may be in brackets and followed by a port, as OpenBSD allows.
func firstNameServer(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	lines := bufio.NewScanner(io.LimitReader(f, maxConfig))
	for lines.Scan() {
		// Comment lines are skipped too, because their first field begins with # or ;.
		fields := strings.Fields(lines.Text())
		if len(fields) < 2 || fields[0] != "nameserver" {
			continue
		}
		if ip, err := netip.ParseAddr(fields[1]); err == nil {
			return net.JoinHostPort(ip.String(), "53"), nil
		}
		if addr, err := netip.ParseAddrPort(fields[1]); err == nil {
			return addr.String(), nil
		}
		return "", fmt.Errorf("%s: %q is not the address of a name server", path, fields[1])
	}
	if err := lines.Err(); err != nil {
		return "", err
	}
	return "", fmt.Errorf("%s: no name server", path)
}
