//go:build unix

package agent

import (
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
)

const errRefused, errAddrInUse = syscall.ECONNREFUSED, syscall.EADDRINUSE

// umaskMu keeps two agents in one process from restoring each other's umask.
var umaskMu sync.Mutex

// listenPrivately creates a socket under a strict umask, so that other users cannot connect to it
// even for a moment.
func listenPrivately(path string) (net.Listener, error) {
	umaskMu.Lock()
	defer umaskMu.Unlock()
	defer syscall.Umask(syscall.Umask(0o077))
	return net.Listen("unix", path)
}

// checkPrivate fails if another user could replace the files in dir.
func checkPrivate(dir string) error {
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() || info.Mode()&0o022 != 0 || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return fmt.Errorf("%s is not a directory that only this user can write", dir)
	}
	return nil
}

// mayWrite returns an error if this user could not write to the file or directory. It changes
// nothing.
func mayWrite(path string) error {
	const write = 2 // W_OK
	if err := syscall.Access(path, write); err != nil {
		return &os.PathError{Op: "open", Path: path, Err: err}
	}
	return nil
}

// mayShare returns an error if this user could not change a file's group to gid.
func mayShare(path string, gid int) error {
	groups, _ := os.Getgroups()
	if os.Geteuid() == 0 || slices.Contains(append(groups, os.Getegid(), noGroup), gid) {
		return nil
	}
	return &os.PathError{Op: "chown", Path: path, Err: syscall.EPERM}
}
