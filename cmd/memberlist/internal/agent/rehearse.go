package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/seeds"
)

// maxSnapshot is the size of the largest snapshot that package serf reads.
const maxSnapshot = 64 << 20

// Rehearse finds the mistakes that Load leaves to the start, without taking a port or making a file, because the agent
// may be running. What may be right on another host, or a moment later, is only a warning.
func (o *Options) Rehearse() (warnings []string, err error) {
	type use struct {
		flag string
		*net.TCPAddr
	}
	var used []use
	for _, l := range []struct{ flag, addr string }{
		{"bind", net.JoinHostPort(o.Config.BindAddr, strconv.Itoa(o.Config.BindPort))}, {"http", o.http}, {"serf-rpc", o.rpc.addr},
	} {
		host, port, err := net.SplitHostPort(l.addr)
		if err != nil { // the flag is not given
			continue
		}
		number, err := net.LookupPort("tcp", port)
		if err != nil {
			return nil, fmt.Errorf("-%s %q: %q is not a port, 0 to 65535", l.flag, l.addr, port)
		}
		listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("-%s: the agent would not start on this host: %v", l.flag, err))
			continue
		}
		listener.Close()
		ip := listener.Addr().(*net.TCPAddr).IP
		for _, u := range used {
			if number != 0 && u.Port == number && (u.IP.Equal(ip) || u.IP.IsUnspecified() || ip.IsUnspecified()) {
				return nil, fmt.Errorf("-%s and -%s both have the port %d", u.flag, l.flag, number)
			}
		}
		used = append(used, use{l.flag, &net.TCPAddr{IP: ip, Port: number}})
	}
	if err := checkAdvertised(o.Config); err != nil {
		warnings = append(warnings, fmt.Sprintf("-bind: the agent would not start on this host: %v; give -bind or -advertise an address", err))
	}
	if info, err := os.Stat(o.serf.conf.SnapshotPath); err == nil && info.Size() > maxSnapshot && !o.plain {
		return nil, fmt.Errorf("-snapshot: %s is larger than %d bytes; check the path, or delete the file", o.serf.conf.SnapshotPath, maxSnapshot)
	}
	if err := checkSocketPath(o.socket); err != nil {
		return nil, fmt.Errorf("-socket %s: %w", o.socket, err)
	}
	warn := func(msg string, args ...any) {
		for i := 0; i+1 < len(args); i += 2 {
			msg += fmt.Sprintf("; %v: %v", args[i], args[i+1])
		}
		warnings = append(warnings, msg)
	}
	o.warnOfOpenSecrets(warn)
	o.warnOfMistakes(warn, o.mapMode)
	if err := rehearseSeeds("start-join", o.startSeeds, true, warn); err != nil {
		return nil, err
	} else if err := rehearseSeeds("join", o.seeds, o.joinOnce, warn); err != nil {
		return nil, err
	}
	return warnings, nil
}

// checkAdvertised returns why a member that listens on all interfaces would find no address to advertise.
func checkAdvertised(c *memberlist.Config) error {
	if c.AdvertiseAddr != "" || !net.ParseIP(c.BindAddr).IsUnspecified() {
		return nil
	}
	t, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{c.BindAddr}, Logger: log.New(io.Discard, "", 0)})
	if err != nil { // that says nothing about the port of -bind
		return nil
	}
	defer t.Shutdown()
	_, _, err = t.FinalAdvertiseAddr("", 0)
	return err
}

func checkSocketPath(path string) error {
	switch info, err := os.Lstat(path); {
	case path == "" || path == "off":
		return nil
	case len(path) > maxSocketPath || path[0] == '@':
		return fmt.Errorf("the path of a socket has at most %d bytes, and does not begin with @", maxSocketPath)
	case err == nil && (info.IsDir() || info.Mode().IsRegular()):
		return errors.New("a file or a directory has this name")
	}
	return checkDirectoryOf(path)
}

// checkDirectoryOf returns why no user could make a file at path.
func checkDirectoryOf(path string) error {
	info, err := os.Stat(filepath.Dir(path))
	if err == nil && !info.IsDir() {
		return fmt.Errorf("%s is no directory", filepath.Dir(path))
	}
	return err
}

// rehearseSeeds reads the files of a flag for seeds. It asks no name server, because its context has ended.
func rehearseSeeds(flag string, source seeds.Source, mustJoin bool, warn warnFunc) error {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	found, err := source(ctx)
	if err == nil {
		return nil
	}
	if _, asksDNS := errors.AsType[*net.DNSError](err); mustJoin && len(found) == 0 && !asksDNS {
		return fmt.Errorf("-%s: %w", flag, err)
	}
	for line := range strings.SplitSeq(err.Error(), "\n") {
		if !strings.HasPrefix(line, "lookup ") {
			warn("-" + flag + ": " + line)
		}
	}
	return nil
}
