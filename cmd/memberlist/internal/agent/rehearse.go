package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
)

// Rehearse finds the mistakes that Load leaves to the start, without taking a port or making a file, because the agent
// may be running. What may be right on another host, or a moment later, is only a warning.
func (o *Options) Rehearse() (warnings []string, err error) {
	for _, l := range []struct{ flag, addr string }{
		{"bind", net.JoinHostPort(o.Config.BindAddr, "0")}, {"http", o.http}, {"serf-rpc", o.rpc.addr},
	} {
		host, port, err := net.SplitHostPort(l.addr)
		if err != nil { // the flag is not given
			continue
		} else if _, err := net.LookupPort("tcp", port); err != nil {
			return nil, fmt.Errorf("-%s %q: %q is not a port, 0 to 65535", l.flag, l.addr, port)
		}
		if listener, err := net.Listen("tcp", net.JoinHostPort(host, "0")); err != nil {
			warnings = append(warnings, fmt.Sprintf("-%s: the agent would not start on this host: %v", l.flag, err))
		} else {
			listener.Close()
		}
	}
	if err := checkSocketPath(o.socket); err != nil {
		return nil, fmt.Errorf("-socket %s: %w", o.socket, err)
	}
	more, err := o.rehearseSeeds()
	return append(warnings, more...), err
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

// rehearseSeeds reads the files of -join. It asks no name server, because its context has ended.
func (o *Options) rehearseSeeds() (warnings []string, _ error) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	found, err := o.seeds(ctx)
	if err == nil {
		return nil, nil
	}
	if _, asksDNS := errors.AsType[*net.DNSError](err); o.joinOnce && len(found) == 0 && !asksDNS {
		return nil, fmt.Errorf("-join: %w", err)
	}
	for line := range strings.SplitSeq(err.Error(), "\n") {
		if !strings.HasPrefix(line, "lookup ") {
			warnings = append(warnings, "-join: "+line)
		}
	}
	return warnings, nil
}
