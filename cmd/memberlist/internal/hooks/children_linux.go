package hooks

import (
	"os"
	"os/signal"
	"sync"
	"syscall"
	"unsafe"
)

// reapOrphans waits for inherited child processes as they exit, until stop is called. Otherwise
// they would stay as zombies.
func reapOrphans() (stop func()) {
	if !inheritsOrphans() {
		return func() {}
	}
	signal.Notify(children.ended, syscall.SIGCHLD)
	stopped := make(chan struct{})
	var loop sync.WaitGroup
	loop.Go(func() {
		for {
			for children.reapOne() {
			}
			select {
			case <-children.ended:
			case <-stopped:
				return
			}
		}
	})
	return sync.OnceFunc(func() {
		close(stopped)
		loop.Wait()
	})
}

// inheritsOrphans reports whether orphaned processes become children of this one. That is so for
// process 1, and for a subreaper (prctl(2)).
func inheritsOrphans() bool {
	const getChildSubreaper = 37
	var subreaper int32
	syscall.Syscall(syscall.SYS_PRCTL, getChildSubreaper, uintptr(unsafe.Pointer(&subreaper)), 0)
	return os.Getpid() == 1 || subreaper != 0
}

// reapOne reaps the first child that has exited, and reports whether it reaped one. It leaves a
// child that the agent started, because childSet.wait needs that child's exit status.
func (c *childSet) reapOne() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	var info struct { // siginfo_t
		_   [3]int32
		_   [0]uintptr // aligns pid
		pid int32
		_   [128]byte
	}
	const anyChild = 0 // P_ALL; WNOWAIT finds an exited child without reaping it
	_, _, errno := syscall.Syscall6(syscall.SYS_WAITID, anyChild, 0, uintptr(unsafe.Pointer(&info)), syscall.WEXITED|syscall.WNOHANG|syscall.WNOWAIT, 0, 0)
	if errno != 0 || info.pid == 0 || c.pids[int(info.pid)] {
		return false
	}
	pid, _ := syscall.Wait4(int(info.pid), nil, syscall.WNOHANG, nil)
	return pid > 0
}
