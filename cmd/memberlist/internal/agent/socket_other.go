//go:build !unix

package agent

import (
	"net"
	"os"
	"syscall"
)

// These functions set and check no permissions, because on Windows a socket inherits the access
// list of the user's own temporary directory.

// These are Windows' WSAECONNREFUSED and WSAEADDRINUSE.
const errRefused, errAddrInUse = syscall.Errno(10061), syscall.Errno(10048)

func listenPrivately(path string) (net.Listener, error) { return net.Listen("unix", path) }

func checkPrivate(dir string) error {
	_, err := os.Stat(dir)
	return err
}

// mayWrite only checks that path exists. It does not read access lists.
func mayWrite(path string) error { return checkPrivate(path) }

func mayShare(string, int) error { return nil }
