package program

import "syscall"

// endWithParent lets the kernel kill the process, because a test that times out runs no Cleanup.
func endWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
