//go:build !linux

package hooks

// reapOrphans does nothing, because only a container of Linux makes the agent process 1.
func reapOrphans() (stop func()) { return func() {} }
