//go:build unix

package usertext

import "syscall"

// noWait keeps os.OpenFile from waiting for ever at a named pipe without a writer.
const noWait = syscall.O_NONBLOCK
