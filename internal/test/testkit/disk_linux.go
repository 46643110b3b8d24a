package testkit

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// Disk is a small file system in memory that only one test sees.
type Disk struct {
	Dir string
	t   *testing.T
}

// OnOwnDisk runs the test again in a process with its own user and mount namespace, and calls test in the disk's folder.
// It skips the test on a system that forbids such namespaces.
func OnOwnDisk(t *testing.T, test func(Disk)) {
	t.Helper()
	const variable = "TESTKIT_OWN_DISK"
	if dir := os.Getenv(variable); dir != "" {
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=512k"); err != nil {
			t.Skip("cannot mount:", err)
		}
		if err := os.Chdir(dir); err != nil { // in the namespace, root may be unable to read another user's checkout
			t.Fatal(err)
		}
		test(Disk{dir, t})
		return
	}
	child := exec.Command(os.Args[0], "-test.v", "-test.timeout=1m", "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), variable+"="+t.TempDir())
	child.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}},
	}
	switch out, err := child.CombinedOutput(); {
	case child.Process == nil:
		t.Skip("cannot start a process in new namespaces:", err)
	case err != nil:
		t.Fatalf("%v:\n%s", err, out)
	case bytes.Contains(out, []byte("--- SKIP")):
		t.Skipf("%s", out)
	}
}

// Fill takes all free space. Empty files can still be made.
func (d Disk) Fill() {
	d.t.Helper()
	if err := os.WriteFile(d.Dir+"/filling", make([]byte, 1<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		d.t.Fatal("the disk is not full:", err)
	}
}

// MakeReadOnly does what Linux does to a disk with errors. No file may be open for writing.
func (d Disk) MakeReadOnly() { d.remount(syscall.MS_RDONLY) }

// MakeWritable undoes MakeReadOnly.
func (d Disk) MakeWritable() { d.remount(0) }

func (d Disk) remount(flags uintptr) {
	if err := syscall.Mount("", d.Dir, "", syscall.MS_REMOUNT|flags, ""); err != nil {
		d.t.Fatal("remount:", err)
	}
}
