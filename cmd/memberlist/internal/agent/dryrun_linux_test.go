package agent

import (
	"os"
	"runtime"
	"syscall"
	"testing"
	"unsafe"
)

// obeyPermissions makes the permissions of files bind the test's goroutine, even as root. Its thread gives up all
// capabilities, and stays locked, so that nothing else ever runs on it. Setfsuid would not affect syscall.Access.
func obeyPermissions(t *testing.T) {
	runtime.LockOSThread()
	const version3 = 0x20080522
	header := struct{ version, thread uint32 }{version3, 0}
	var none [6]uint32 // the effective, permitted and inheritable sets, of 64 bits each
	if _, _, errno := syscall.RawSyscall(syscall.SYS_CAPSET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&none)), 0); errno != 0 {
		t.Fatal("capset:", errno)
	}
	if _, err := os.ReadDir("."); err != nil {
		t.Skip("t.Chdir could not return to another user's checkout:", err)
	}
}
