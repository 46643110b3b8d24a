package serfsuites

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// namespaceWrapper runs a command in namespaces of its own. Its network is only a loopback interface, so fixed ports
// are free and multicast reaches no other machine. The folder of the script is in the place of /var/run, where
// log/syslog looks for its socket.
const namespaceWrapper = `#!/bin/sh
PATH=$PATH:/usr/sbin:/sbin exec unshare --map-root-user --mount --net sh -ec '
	ip link set lo up multicast on
	ip route add 224.0.0.0/4 dev lo
	mount -n --bind "$0" /var/run
	exec "$@"' "${0%/*}" "$@"
`

// isolate gives the suite a network and a syslog socket of its own. It fails where namespaces are not permitted.
func (s *suite) isolate(t *testing.T) error {
	dir := t.TempDir()
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(dir, "syslog")})
	if err != nil {
		return err
	}
	t.Cleanup(func() { socket.Close() })
	go io.Copy(io.Discard, socket) // ends with Close
	script := filepath.Join(dir, "run")
	must(t, os.WriteFile(script, []byte(namespaceWrapper), 0o755))
	if out, err := exec.Command(script, "true").CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	s.flags = []string{"-exec=" + script}
	return nil
}
